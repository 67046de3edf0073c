#include "jepsen/cluster/cairnctl.h"

#include <fmt/format.h>

#include <algorithm>

#include "jepsen/cluster/command.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

constexpr std::chrono::minutes kCairnctlTimeout{10};

}  // namespace

Cairnctl::Cairnctl(const TortureCluster& cluster)
    : process_{.command = {cluster.options().cairnctl}, .log = cluster.options().logs + "/cairnctl.log"} {}

Cairnctl::Cairnctl(TortureCluster& cluster, std::size_t node) : Cairnctl(cluster) {
  // Variables, so that they override the user's own.
  process_.environment = {"CAIRNCTL_ENDPOINTS=" + cluster.node(node).client_url()};
  if (!cluster.options().secure) return;
  const std::string certs = cluster.options().directory + "/certs";
  process_.environment.push_back("CAIRNCTL_CACERT=" + certs + "/ca.crt");
  process_.environment.push_back("CAIRNCTL_CERT=" + certs + "/client.crt");
  process_.environment.push_back("CAIRNCTL_KEY=" + certs + "/client.key");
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

}  // namespace cairn::jepsen
