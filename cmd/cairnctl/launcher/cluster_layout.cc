#include "cmd/cairnctl/launcher/cluster_layout.h"

#include <absl/strings/numbers.h>
#include <fmt/format.h>

#include <system_error>

#include "cmd/cairnctl/cli/exit_code.h"
#include "cmd/cairnctl/launcher/small_file.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

constexpr int kLocalNodesMax = 5;
constexpr char kLayoutCopy[] = "cluster-layout";

absl::Status InvalidStateFile(const std::filesystem::path& path, const char* expected) {
  return absl::DataLossError(fmt::format("{} must hold {}", path.string(), expected));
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
                       .secure = scheme == "https",
                       .regions = regions == "1",
                       .self_managed = ReadSmallFile(directory / "self-managed") == "1"};
  if (!layout.data.is_absolute()) return InvalidStateFile(directory / "data-dir", "an absolute path");
  if (!scheme.empty() && scheme != layout.scheme())
    return InvalidStateFile(directory / "scheme", "http or https");
  if (!regions.empty() && regions != "0" && regions != "1")
    return InvalidStateFile(directory / "regions", "0 or 1");
  if (!port.empty() && !absl::SimpleAtoi(port, &layout.port))
    return InvalidStateFile(directory / "port", "a number");
  if (!absl::SimpleAtoi(ReadSmallFile(directory / "nodes"), &layout.nodes)) {
    return InvalidStateFile(directory / "nodes", "a number");
  }
  CAIRN_RETURN_IF_ERROR(Annotate(layout.Validate(), "the settings stored in " + directory.string()));
  return std::optional<ClusterLayout>(layout);
}

absl::Status ClusterLayout::Save() const {
  // The copy stays with the data when `directory` is reused for another cluster.
  for (const std::filesystem::path& target : {data / kLayoutCopy, directory}) {
    CAIRN_RETURN_IF_ERROR(EnsureDirectory(target));
    CAIRN_RETURN_IF_ERROR(WriteSmallFile(target / "data-dir", data.string()));
    CAIRN_RETURN_IF_ERROR(WriteSmallFile(target / "scheme", scheme()));
    CAIRN_RETURN_IF_ERROR(WriteSmallFile(target / "regions", regions ? "1" : "0"));
    CAIRN_RETURN_IF_ERROR(WriteSmallFile(target / "port", std::to_string(port)));
    CAIRN_RETURN_IF_ERROR(WriteSmallFile(target / "self-managed", self_managed ? "1" : "0"));
    // Last, because Load() takes it to mean that the others exist.
    CAIRN_RETURN_IF_ERROR(WriteSmallFile(target / "nodes", std::to_string(nodes)));
  }
  return absl::OkStatus();
}

absl::Status ClusterLayout::CheckAgainstData() const {
  CAIRN_ASSIGN_OR_RETURN(const std::optional<ClusterLayout> previous, Load(data / kLayoutCopy, port));
  return previous ? CheckChangeFrom(*previous) : absl::OkStatus();
}

absl::Status ClusterLayout::Validate() const {
  if (nodes < 1 || nodes > kLocalNodesMax) {
    return BadArguments(
        fmt::format("--nodes takes a number from 1 to {}, and an odd one is best", kLocalNodesMax));
  }
  if (regions && (nodes != 3 || secure)) {
    return BadArguments("--regions starts three nodes without TLS; leave out --nodes and --secure");
  }
  const int port_max =
      65535 - ClusterLayout{.port = 0, .regions = regions}.peer_listen_port(static_cast<int>(nodes));
  if (port < 1 || port > port_max) {
    return BadArguments(fmt::format("with {} nodes, --port takes a number from 1 to {}", nodes, port_max));
  }
  return absl::OkStatus();
}

absl::Status ClusterLayout::CheckChangeFrom(const ClusterLayout& previous) const {
  if (data != previous.data) return absl::OkStatus();
  int members = 0;
  std::error_code error;
  for (int node = 1; node <= kLocalNodesMax; ++node) {
    if (std::filesystem::exists(data / fmt::format("node{}", node), error)) members = node;
  }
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

Daemon ClusterLayout::Proxy() const {
  return {.pid_file = directory / "proxy.pid",
          .log = directory / "proxy.log",
          .identity = {"proxy", "--round-trip", std::to_string(kRegionRoundTripMs), "--route",
                       std::to_string(peer_port(1)), std::to_string(peer_listen_port(1))}};
}

}  // namespace cairn::ctl
