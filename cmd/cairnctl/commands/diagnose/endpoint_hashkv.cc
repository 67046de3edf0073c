#include <fmt/format.h>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/cli/endpoint_set.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

constexpr Usage kEndpointHashkvUsage = {
    .path = "endpoint hashkv",
    .arguments = "",
    .summary = "Prints the KV history hash for each endpoint",
    .details =
        "Members with the same history up to a revision, and the same compacted revision, have the same "
        "hash.",
    .examples =
        "cairnctl endpoint hashkv --cluster --rev 1234   of the history up to revision 1234, on all members",
};

struct EndpointHashKvFlags {
  bool cluster = false;
  std::int64_t revision = 0;

  void AddTo(FlagSet& flags) {
    flags.Add("cluster", &cluster, "use all endpoints from the cluster member list")
        .Add("rev", &revision, "maximum revision to hash; 0: all revisions");
  }
};

absl::Status RunEndpointHashKv(CommandContext& context, const Arguments& /*arguments*/,
                               const EndpointHashKvFlags& flags) {
  CAIRN_RETURN_IF_ERROR(context.Prepare());
  CAIRN_ASSIGN_OR_RETURN(std::unique_ptr<kv::client::Client> client, EndpointClient(context, flags.cluster));
  kv::client::Client& nodes = *client;
  std::vector<absl::StatusOr<pb::HashKVResponse>> responses(nodes.endpoints().size());
  ForEachEndpoint(nodes, [&](std::size_t i) {
    responses[i] = nodes.maintenance().HashKv(i, flags.revision, context.call_options());
  });

  std::vector<EndpointHash> shown;
  absl::Status failure;
  for (std::size_t i = 0; i < responses.size(); ++i) {
    const std::string& name = nodes.endpoints().name(i);
    if (responses[i].ok()) {
      shown.push_back({.endpoint = name, .hash = *std::move(responses[i])});
      continue;
    }
    failure = responses[i].status();
    context.Err(fmt::format("Failed to get the hash of endpoint {} ({})\n", name, MessageOf(failure)));
  }
  absl::Status written = context.Out(context.printer().Hash(shown));
  return failure.ok() ? written : failure;
}

}  // namespace

constexpr CliCommand kEndpointHashKvCommand = {kEndpointHashkvUsage,
                                               WithFlags<EndpointHashKvFlags, RunEndpointHashKv>};

}  // namespace cairn::ctl
