#include "jepsen/cluster/cairnctl.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <sstream>
#include <utility>

#include "jepsen/cluster/clients.h"
#include "jepsen/cluster/command.h"
#include "jepsen/cluster/mutual_tls.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

constexpr std::chrono::minutes kCairnctlTimeout{10};

}  // namespace

Cairnctl::Cairnctl(const TortureCluster& cluster)
    : process_{.command = {cluster.options().cairnctl}, .log = cluster.options().logs + "/cairnctl.log"} {}

Cairnctl::Cairnctl(TortureCluster& cluster, std::size_t node) : Cairnctl(cluster) {
  const ClusterOptions& options = cluster.options();
  process_.environment = ClientVariables(
      cluster.node(node).client_url(),
      options.secure ? RootCertificateIn(options.directory + "/certs") : kv::client::TlsOptions(),
      options.directory);
}

ProcessOptions Cairnctl::With(const std::vector<std::string>& arguments) const {
  ProcessOptions process = process_;
  process.command.insert(process.command.end(), arguments.begin(), arguments.end());
  return process;
}

absl::StatusOr<std::string> Cairnctl::Run(const std::vector<std::string>& arguments) const {
  CAIRN_ASSIGN_OR_RETURN(const CommandResult result, RunCommand(With(arguments), kCairnctlTimeout));
  const std::string& output = result.output;
  if (result.end.status == 0) return output;
  return absl::InternalError(
      fmt::format("cairnctl {} {} {}: {}", arguments[0], arguments[1], result.end.description(),
                  output.substr(output.size() - std::min<std::size_t>(output.size(), 400))));
}

absl::StatusOr<std::string> Cairnctl::Output(const std::vector<std::string>& arguments) const {
  CAIRN_ASSIGN_OR_RETURN(const CommandResult result, RunCommand(With(arguments), kCairnctlTimeout));
  return result.output;
}

namespace pb = kv::client::pb;

absl::StatusOr<pb::RangeResponse> ReadAllKeys(TortureCluster& cluster, std::int64_t revision,
                                              std::optional<std::size_t> node) {
  pb::RangeRequest request;
  request.set_key(std::string(1, '\0'));
  request.set_range_end(request.key());
  request.set_revision(revision);
  if (!node) return cluster.client().kv().Get(request);
  request.set_serializable(true);
  constexpr std::chrono::minutes kTimeout{1};  // A long run has a million keys.
  return cluster.client_for(*node).kv().GetAt(*node, request,
                                              {.timeout = kTimeout, .attempt_timeout = kTimeout});
}

absl::StatusOr<SavedSnapshot> VerifySnapshot(const TortureCluster& cluster, const std::string& path,
                                             const std::vector<std::string>& flags) {
  std::vector<std::string> command = {"snapshot", "status", path, "-w", "json"};
  command.append_range(flags);
  CAIRN_ASSIGN_OR_RETURN(const std::string output, Cairnctl(cluster).Run(command));
  // The output may have a warning too.
  std::istringstream status(output.substr(std::min(output.find('{'), output.size())));
  try {
    nlohmann::json fields;
    status >> fields;
    return SavedSnapshot{.path = path,
                         .revision = fields.at("revision"),
                         .flags = flags,
                         .end = std::chrono::steady_clock::now()};
  } catch (const nlohmann::json::exception& error) {
    return absl::InternalError(fmt::format("cannot read the status of {}: {}", path, error.what()));
  }
}

absl::StatusOr<SavedSnapshot> SaveSnapshot(TortureCluster& cluster, std::size_t node) {
  const std::string path = cluster.node(node).config().directory + ".snapshot";
  const auto start = std::chrono::steady_clock::now();
  const absl::StatusOr<std::string> saved =
      Cairnctl(cluster, node).Run({"snapshot", "save", "--consistency=s", path});
  if (!saved.ok()) return absl::UnavailableError(saved.status().message());
  CAIRN_ASSIGN_OR_RETURN(SavedSnapshot snapshot, VerifySnapshot(cluster, path));
  snapshot.node = node;
  snapshot.start = start;
  snapshot.may_lack = saved->contains("may lack");
  if (auto state = ReadAllKeys(cluster, snapshot.revision, node); state.ok())
    snapshot.state = *std::move(state);
  return snapshot;
}

absl::Status RestoreCluster(TortureCluster& cluster, const std::vector<std::string>& arguments) {
  for (std::size_t i = 0; i < cluster.servers(); ++i) {
    ServerNode& node = cluster.node(i);
    CAIRN_RETURN_IF_ERROR(node.Wipe());
    std::vector<std::string> command = {"snapshot", "restore"};
    command.append_range(node.config().RestoreFlags(cluster.initial_cluster()));
    command.insert(command.begin() + 2, arguments.begin(), arguments.end());
    CAIRN_RETURN_IF_ERROR(Cairnctl(cluster).Run(command).status());
  }
  CAIRN_RETURN_IF_ERROR(cluster.StartAll());
  return cluster.WaitAllServing(std::chrono::minutes(1));
}

}  // namespace cairn::jepsen
