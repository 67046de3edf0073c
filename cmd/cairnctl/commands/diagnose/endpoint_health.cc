#include <chrono>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/cli/endpoint_set.h"
#include "cmd/cairnctl/output/go_text.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

constexpr Usage kEndpointHealthUsage = {
    .path = "endpoint health",
    .arguments = "",
    .summary = "Checks whether endpoints can serve",
    .details =
        "A healthy member serves a linearizable read, so it knows a leader and the leader has a majority.",
    .examples =
        "cairnctl endpoint health --cluster   all members\n"
        "cairnctl endpoint health -w json",
};

struct EndpointHealthFlags {
  bool cluster = false;

  void AddTo(FlagSet& flags) {
    flags.Add("cluster", &cluster, "use all endpoints from the cluster member list");
  }
};

absl::Status RunEndpointHealth(CommandContext& context, const Arguments& /*arguments*/,
                               const EndpointHealthFlags& flags) {
  CAIRN_RETURN_IF_ERROR(context.Prepare());
  CAIRN_ASSIGN_OR_RETURN(std::unique_ptr<kv::client::Client> client, EndpointClient(context, flags.cluster));
  kv::client::Client& nodes = *client;
  std::vector<EndpointHealth> health(nodes.endpoints().size());
  ForEachEndpoint(nodes, [&](std::size_t i) {
    const auto start = std::chrono::steady_clock::now();
    const absl::Status status = nodes.maintenance().Health(i, context.call_options());
    const auto took = std::chrono::steady_clock::now() - start;
    health[i] = {.endpoint = nodes.endpoints().name(i),
                 .healthy = status.ok(),
                 .took = GoDuration(std::chrono::duration_cast<std::chrono::nanoseconds>(took).count()),
                 .error = std::string(MessageOf(status))};
  });
  absl::Status shown = context.Out(context.printer().Health(health));
  for (const EndpointHealth& endpoint : health) {
    if (!endpoint.healthy) return absl::UnavailableError("unhealthy cluster");
  }
  return shown;
}

}  // namespace

constexpr CliCommand kEndpointHealthCommand = {kEndpointHealthUsage,
                                               WithFlags<EndpointHealthFlags, RunEndpointHealth>};

}  // namespace cairn::ctl
