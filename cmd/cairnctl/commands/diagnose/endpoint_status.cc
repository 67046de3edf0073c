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

class EndpointStatusCommand final : public Command {
 public:
  const Usage& usage() const override { return kEndpointStatusUsage; }
  void AddFlags(FlagSet& flags) override {
    flags.Add("cluster", &cluster_, "use all endpoints from the cluster member list")
        .Add("versions", &versions_,
             "also show cairn's version and commit, and the supported and current cluster version");
  }

  int Run(CommandContext& context, const FlagSet::Parsed&) override {
    if (versions_ && context.options().format == "protobuf") {
      return context.Fail(BadFeature("--versions does not support --write-out=protobuf"));
    }
    if (absl::Status status = context.Prepare(); !status.ok()) return context.Fail(status);
    absl::StatusOr<std::unique_ptr<kv::client::Client>> client = EndpointClient(context, cluster_);
    if (!client.ok()) return context.Fail(client.status());
    kv::client::Client& nodes = **client;
    std::vector<absl::StatusOr<EndpointStatus>> responses(nodes.endpoints().size());
    ForEachEndpoint(nodes, [&](std::size_t i) { responses[i] = Query(nodes, i, context.call_options()); });

    std::vector<EndpointStatus> shown;
    ExitCode exit_code = kSuccess;
    for (std::size_t i = 0; i < responses.size(); ++i) {
      const std::string& name = nodes.endpoints().name(i);
      if (responses[i].ok()) {
        shown.push_back(*std::move(responses[i]));
        continue;
      }
      context.Err(fmt::format("Failed to get the status of endpoint {} ({})\n", name,
                              MessageOf(responses[i].status())));
      exit_code = kError;
    }
    const ExitCode written = context.Out(context.printer().Status(shown));
    return exit_code == kSuccess ? written : exit_code;
  }

 private:
  absl::StatusOr<EndpointStatus> Query(kv::client::Client& nodes, std::size_t i,
                                       const kv::client::CallOptions& options) const {
    EndpointStatus result{.endpoint = nodes.endpoints().name(i), .status = {}};
    CAIRN_ASSIGN_OR_RETURN(result.status, nodes.maintenance().Status(i, options));
    if (!versions_) return result;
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

  bool cluster_ = false;
  bool versions_ = false;
};

}  // namespace

std::unique_ptr<Command> NewEndpointStatusCommand() { return std::make_unique<EndpointStatusCommand>(); }

}  // namespace cairn::ctl
