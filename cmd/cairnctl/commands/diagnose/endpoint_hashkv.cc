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

class EndpointHashKvCommand final : public Command {
 public:
  const Usage& usage() const override { return kEndpointHashkvUsage; }
  void AddFlags(FlagSet& flags) override {
    flags.Add("cluster", &cluster_, "use all endpoints from the cluster member list")
        .Add("rev", &revision_, "maximum revision to hash; 0: all revisions");
  }

  int Run(CommandContext& context, const FlagSet::Parsed&) override {
    if (absl::Status status = context.Prepare(); !status.ok()) return context.Fail(status);
    absl::StatusOr<std::unique_ptr<kv::client::Client>> client = EndpointClient(context, cluster_);
    if (!client.ok()) return context.Fail(client.status());
    kv::client::Client& nodes = **client;
    std::vector<absl::StatusOr<pb::HashKVResponse>> responses(nodes.endpoints().size());
    ForEachEndpoint(nodes, [&](std::size_t i) {
      responses[i] = nodes.maintenance().HashKv(i, revision_, context.call_options());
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
    const ExitCode written = context.Out(context.printer().Hash(shown));
    return failure.ok() ? written : context.Fail(failure);
  }

 private:
  bool cluster_ = false;
  std::int64_t revision_ = 0;
};

}  // namespace

std::unique_ptr<Command> NewEndpointHashKvCommand() { return std::make_unique<EndpointHashKvCommand>(); }

}  // namespace cairn::ctl
