#include <fmt/format.h>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/cli/endpoint_set.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

constexpr Usage kEndpointStatusUsage = {
    .path = "endpoint status",
    .arguments = "",
    .summary = "Prints out the status of endpoints",
    .details =
        "Simple output has per endpoint: endpoint, ID, version, db size, is leader, is learner, raft term, "
        "raft index,\n"
        "raft applied index, errors. Under the name etcdctl, the columns are those of etcdctl 3.6.",
    .examples =
        "cairnctl endpoint status --cluster -w table   all members\n"
        "cairnctl endpoint status --endpoints 127.0.0.1:2379,127.0.0.1:22379",
};

struct EndpointStatusFlags {
  bool cluster = false;
  bool versions = false;

  void AddTo(FlagSet& flags) {
    flags.Add("cluster", &cluster, "use all endpoints from the cluster member list")
        .Add("versions", &versions,
             "also show cairn's version and commit, and the supported and current cluster version");
  }
};

absl::StatusOr<EndpointStatus> QueryEndpointStatus(kv::client::Client& nodes, std::size_t i,
                                                   const kv::client::CallOptions& options,
                                                   const EndpointStatusFlags& flags) {
  EndpointStatus result{.endpoint = nodes.endpoints().name(i), .status = {}};
  CAIRN_ASSIGN_OR_RETURN(result.status, nodes.maintenance().Status(i, options));
  if (!flags.versions) return result;
  const auto version = nodes.maintenance().Version(i, options);
  result.versions.emplace();
  if (absl::IsUnimplemented(version.status())) return result;
  if (!version.ok()) return version.status();
  result.versions = {.server = version->server(),
                     .commit = version->commit(),
                     .supported_cluster_version = version->supported_cluster_version(),
                     .cluster_version = version->cluster_version()};
  return result;
}

absl::Status RunEndpointStatus(CommandContext& context, const Arguments& /*arguments*/,
                               const EndpointStatusFlags& flags) {
  if (flags.versions && context.options().format == "protobuf") {
    return BadFeature("--versions does not support --write-out=protobuf");
  }
  CAIRN_RETURN_IF_ERROR(context.Prepare());
  CAIRN_ASSIGN_OR_RETURN(std::unique_ptr<kv::client::Client> client, EndpointClient(context, flags.cluster));
  kv::client::Client& nodes = *client;
  std::vector<absl::StatusOr<EndpointStatus>> responses(nodes.endpoints().size());
  ForEachEndpoint(nodes, [&](std::size_t i) {
    responses[i] = QueryEndpointStatus(nodes, i, context.call_options(), flags);
  });

  std::vector<EndpointStatus> shown;
  for (std::size_t i = 0; i < responses.size(); ++i) {
    const std::string& name = nodes.endpoints().name(i);
    if (responses[i].ok()) {
      shown.push_back(*std::move(responses[i]));
      continue;
    }
    context.Err(fmt::format("Failed to get the status of endpoint {} ({})\n", name,
                            MessageOf(responses[i].status())));
  }
  CAIRN_RETURN_IF_ERROR(context.Write(context.printer().Status(shown)));
  return shown.size() == responses.size() ? absl::OkStatus() : ExitWith(kError);
}

}  // namespace

constexpr CliCommand kEndpointStatusCommand = {kEndpointStatusUsage,
                                               WithFlags<EndpointStatusFlags, RunEndpointStatus>};

}  // namespace cairn::ctl
