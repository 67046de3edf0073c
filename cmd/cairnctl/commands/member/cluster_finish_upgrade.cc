#include <fmt/format.h>

#include "cairn/diagnosis.grpc.pb.h"
#include "cairn/members.grpc.pb.h"
#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/commands/usage/usage_calls.h"
#include "kv/model/cluster_version.h"
#include "kv/model/text.h"
#include "kv/telemetry/diagnosis/checks.h"
#include "raft/base/status.h"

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

// The new version lets each tenant keep more history, which must not let one of them fill the store.
absl::Status CheckThatQuotasFit(CommandContext& context) {
  using kv::client::CallKind;
  CAIRN_ASSIGN_OR_RETURN(const auto version, CallForUsage(context, CallKind::kRead,
                                                          &v1::Members::Stub::Version, v1::VersionRequest()));
  if (version.cluster_version() != kv::kClusterVersionWithQuotas) return absl::OkStatus();
  CAIRN_ASSIGN_OR_RETURN(
      const auto cluster,
      CallForUsage(context, CallKind::kRead, &v1::Diagnosis::Stub::Diagnose, v1::DiagnoseRequest()));
  kv::diagnosis::Findings findings;
  kv::diagnosis::CheckPrefixQuotaSetup(cluster.members(), cluster.quotas(),
                                       kv::diagnosis::Commands(cluster.members(), {}), findings);
  for (const auto& each : findings) {
    if (each.check != "prefix-quotas-exceed-disk") continue;
    return absl::FailedPreconditionError(kv::EscapeUnprintable(
        fmt::format("the prefix quotas would no longer fit. {} {} --force finishes the upgrade anyway.",
                    each.evidence, each.advice)));
  }
  return absl::OkStatus();
}

struct ClusterFinishUpgradeFlags {
  bool force = false;

  void AddTo(FlagSet& flags) {
    flags.Add("force", &force, "finish although the prefix quotas then allow more than a store can hold");
  }
};

absl::Status RunClusterFinishUpgrade(CommandContext& context, const Arguments& arguments,
                                     const ClusterFinishUpgradeFlags& flags) {
  if (!arguments.empty()) return BadArguments("cluster finish-upgrade takes no arguments");
  const bool json = context.options().format == "json";
  if (!json && context.options().format != "simple")
    return BadFeature("cluster finish-upgrade supports the output formats simple and json");
  CAIRN_RETURN_IF_ERROR(context.PrepareClient());
  CAIRN_RETURN_IF_ERROR(flags.force ? absl::OkStatus() : CheckThatQuotasFit(context));
  CAIRN_ASSIGN_OR_RETURN(const auto raised,
                         CallForUsage(context, kv::client::CallKind::kRepeatable,
                                      &v1::Members::Stub::RaiseVersion, v1::VersionRequest()));
  if (json) return context.Write(fmt::format("{{\"cluster_version\":{}}}\n", raised.cluster_version()));
  return context.Write(fmt::format("The cluster version is {}\n", raised.cluster_version()));
}

}  // namespace

constexpr CliCommand kClusterFinishUpgradeCommand = {
    kClusterFinishUpgradeUsage, WithFlags<ClusterFinishUpgradeFlags, RunClusterFinishUpgrade>};

}  // namespace cairn::ctl
