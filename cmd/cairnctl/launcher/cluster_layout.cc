#include "cmd/cairnctl/launcher/cluster_layout.h"

#include <absl/strings/numbers.h>
#include <absl/strings/str_join.h>
#include <absl/strings/str_split.h>
#include <fmt/format.h>

#include <system_error>
#include <utility>

#include "cmd/cairnctl/cli/exit_code.h"
#include "cmd/cairnctl/launcher/small_file.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

constexpr char kLayoutCopy[] = "cluster-layout";
constexpr char kUnstoredToken[] = "cairn-dev";  // Of a cluster whose directory has no `token` file.

absl::Status InvalidStateFile(const std::filesystem::path& path, const char* expected) {
  return absl::DataLossError(fmt::format("{} must hold {}", path.string(), expected));
}

absl::StatusOr<std::vector<std::uint16_t>> LoadPickedPorts(const std::filesystem::path& path) {
  std::vector<std::uint16_t> ports;
  const std::vector<std::string> words = absl::StrSplit(ReadSmallFile(path), ' ', absl::SkipEmpty());
  for (const std::string& word : words) {
    int port = 0;
    if (absl::SimpleAtoi(word, &port) && port > 0 && port <= 65535)
      ports.push_back(static_cast<std::uint16_t>(port));
  }
  if (words.empty() || std::cmp_equal(ports.size(), kLocalNodesMax * ClusterLayout::kPortsPerNode))
    return ports;
  return InvalidStateFile(path, "nothing, or 15 ports");
}

}  // namespace

absl::StatusOr<std::optional<ClusterLayout>> ClusterLayout::Load(const std::filesystem::path& directory,
                                                                 std::int64_t default_port) {
  std::error_code error;
  if (!std::filesystem::exists(directory / "nodes", error) && !error) return std::optional<ClusterLayout>();
  if (error)
    return absl::UnavailableError(fmt::format("cannot read {}: {}", directory.string(), error.message()));
  const std::string scheme = ReadSmallFile(directory / "scheme");
  const std::string regions = ReadSmallFile(directory / "regions");
  const std::string port = ReadSmallFile(directory / "port");
  ClusterLayout layout{.directory = directory,
                       .data = ReadSmallFile(directory / "data-dir"),
                       .port = default_port,
                       .token = ReadSmallFile(directory / "token"),
                       .secure = scheme == "https",
                       .regions = regions == "1",
                       .faults = ReadSmallFile(directory / "faults") == "1",
                       .self_managed = ReadSmallFile(directory / "self-managed") == "1"};
  if (layout.token.empty()) layout.token = kUnstoredToken;
  CAIRN_ASSIGN_OR_RETURN(layout.picked_ports, LoadPickedPorts(directory / "picked-ports"));
  if (!layout.data.is_absolute()) return InvalidStateFile(directory / "data-dir", "an absolute path");
  if (!scheme.empty() && scheme != layout.scheme())
    return InvalidStateFile(directory / "scheme", "http or https");
  if (!regions.empty() && regions != "0" && regions != "1")
    return InvalidStateFile(directory / "regions", "0 or 1");
  if (!port.empty() && (!absl::SimpleAtoi(port, &layout.port) || layout.port == 0))
    return InvalidStateFile(directory / "port", "a number");
  if (!absl::SimpleAtoi(ReadSmallFile(directory / "nodes"), &layout.nodes)) {
    return InvalidStateFile(directory / "nodes", "a number");
  }
  CAIRN_RETURN_IF_ERROR(Annotate(layout.Validate(), "the settings stored in " + directory.string()));
  return std::optional<ClusterLayout>(layout);
}

absl::StatusOr<ClusterLayout> ClusterLayout::Reload() const {
  CAIRN_ASSIGN_OR_RETURN(const std::optional<ClusterLayout> saved, Load(directory, port));
  if (!saved) return absl::NotFoundError(fmt::format("{} has been deleted", directory.string()));
  return *saved;
}

absl::Status ClusterLayout::Save() const {
  // The copy stays with the data when `directory` is reused for another cluster.
  for (const std::filesystem::path& target : {data / kLayoutCopy, directory}) {
    CAIRN_RETURN_IF_ERROR(EnsureDirectory(target));
    CAIRN_RETURN_IF_ERROR(WriteSmallFile(target / "data-dir", data.string()));
    CAIRN_RETURN_IF_ERROR(WriteSmallFile(target / "scheme", scheme()));
    CAIRN_RETURN_IF_ERROR(WriteSmallFile(target / "regions", regions ? "1" : "0"));
    CAIRN_RETURN_IF_ERROR(WriteSmallFile(target / "port", std::to_string(port)));
    CAIRN_RETURN_IF_ERROR(WriteSmallFile(target / "picked-ports", absl::StrJoin(picked_ports, " ")));
    CAIRN_RETURN_IF_ERROR(WriteSmallFile(target / "token", token));
    CAIRN_RETURN_IF_ERROR(WriteSmallFile(target / "faults", faults ? "1" : "0"));
    CAIRN_RETURN_IF_ERROR(WriteSmallFile(target / "self-managed", self_managed ? "1" : "0"));
    // Last, because Load() takes it to mean that the others exist.
    CAIRN_RETURN_IF_ERROR(WriteSmallFile(target / "nodes", std::to_string(nodes)));
  }
  return absl::OkStatus();
}

absl::StatusOr<std::optional<ClusterLayout>> ClusterLayout::LoadFromData() const {
  return Load(data / kLayoutCopy, ClusterLayout().port);
}

int ClusterLayout::MembersInData() const {
  int members = 0;
  std::error_code error;
  for (int node = 1; node <= kLocalNodesMax; ++node) {
    if (std::filesystem::exists(data / fmt::format("node{}", node), error)) members = node;
  }
  return members;
}

int ClusterLayout::PortOf(int node, int offset) const {
  if (picked_ports.empty()) return static_cast<int>(port) + (node == 1 ? 0 : node * 10000) + offset;
  const int place = (node - 1) * kPortsPerNode + offset;
  return picked_ports.at(static_cast<std::size_t>(place));
}

absl::Status ClusterLayout::Validate() const {
  if (nodes < 1 || nodes > kLocalNodesMax) {
    return BadArguments(
        fmt::format("--nodes takes a number from 1 to {}, and an odd one is best", kLocalNodesMax));
  }
  if (regions && (nodes != 3 || secure)) {
    return BadArguments(
        "--regions starts three nodes without TLS; give --nodes 3 --secure=false, or --regions=false");
  }
  if (!picked_ports.empty()) return absl::OkStatus();
  const int port_max =
      65535 - ClusterLayout{.port = 0, .faults = has_proxies()}.peer_listen_port(static_cast<int>(nodes));
  if (port < 0 || port > port_max) {
    return BadArguments(fmt::format("with {} nodes, --port takes a number from 1 to {}, or 0 for free ports",
                                    nodes, port_max));
  }
  return absl::OkStatus();
}

absl::Status ClusterLayout::CheckChangeFrom(const ClusterLayout& previous) const {
  if (data != previous.data) return absl::OkStatus();
  const int members = MembersInData();
  const bool size_fits = nodes == previous.nodes || (self_managed && nodes > members) ||
                         (nodes <= members && nodes * 2 > members);
  const bool peer_urls_fit = members == 1 || (port == previous.port && secure == previous.secure);
  if (members == 0 || (size_fits && peer_urls_fit)) return absl::OkStatus();
  return absl::FailedPreconditionError(fmt::format(
      "{} holds a cluster of {} nodes at {}; start it with those settings, or give another --data",
      data.string(), members, previous.Url(previous.client_port(1))));
}

std::string ClusterLayout::Url(int url_port) const {
  return fmt::format("{}://127.0.0.1:{}", scheme(), url_port);
}

std::string ClusterLayout::Endpoint(int node) const { return fmt::format("127.0.0.1:{}", client_port(node)); }

std::string ClusterLayout::Endpoints() const {
  std::string list = Endpoint(1);
  for (int node = 2; node <= nodes; ++node) list += "," + Endpoint(node);
  return list;
}

Daemon ClusterLayout::Node(int node) const {
  const std::string name = fmt::format("node{}", node);
  return {.pid_file = directory / name / "pid",
          .log = directory / name / "log",
          .identity = {"--name", name, "--data-dir", (data / name).string()}};
}

jepsen::NodeConfig ClusterLayout::ConfigOf(int node) const {
  const std::string name = fmt::format("node{}", node);
  return {.name = name,
          .client_port = static_cast<std::uint16_t>(client_port(node)),
          .peer_port = static_cast<std::uint16_t>(peer_listen_port(node)),
          .proxy_port = static_cast<std::uint16_t>(peer_port(node)),
          .directory = directory / name,
          .log = Node(node).log,
          .data = data / name,
          .gated = faults,
          .test_clock = false,
          .secure = secure};
}

}  // namespace cairn::ctl
