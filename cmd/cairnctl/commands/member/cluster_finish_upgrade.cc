#include <fmt/format.h>

#include <memory>

#include "cairn/members.grpc.pb.h"
#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/commands/usage/usage_calls.h"

namespace cairn::ctl {
namespace {

constexpr Usage kClusterFinishUpgradeUsage = {
    .path = "cluster finish-upgrade",
    .arguments = "",
    .summary = "Turns on the formats of the members' release, which rules out a downgrade",
    .details =
        "Raises the cluster version of the cluster at --endpoints. If a member runs an earlier release or "
        "does\n"
        "not respond, it names that member and changes nothing. Running it again does no harm. Needs root.",
    .examples = "cairnctl cluster finish-upgrade",
};

class ClusterFinishUpgradeCommand final : public Command {
 public:
  const Usage& usage() const override { return kClusterFinishUpgradeUsage; }

  int Run(CommandContext& context, const FlagSet::Parsed& parsed) override {
    if (!parsed.arguments.empty())
      return context.Fail(BadArguments("cluster finish-upgrade takes no arguments"));
    const bool json = context.options().format == "json";
    if (!json && context.options().format != "simple")
      return context.Fail(BadFeature("cluster finish-upgrade supports the output formats simple and json"));
    if (absl::Status status = context.PrepareClient(); !status.ok()) return context.Fail(status);
    const auto raised = CallForUsage(context, kv::client::CallKind::kRepeatable,
                                     &v1::Members::Stub::RaiseVersion, v1::VersionRequest());
    if (!raised.ok()) return context.Fail(raised.status());
    if (json) return context.Out(fmt::format("{{\"cluster_version\":{}}}\n", raised->cluster_version()));
    return context.Out(fmt::format("The cluster version is {}\n", raised->cluster_version()));
  }
};

}  // namespace

std::unique_ptr<Command> NewClusterFinishUpgradeCommand() {
  return std::make_unique<ClusterFinishUpgradeCommand>();
}

}  // namespace cairn::ctl
