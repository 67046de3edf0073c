#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <vector>

#include "cairn/diagnosis.grpc.pb.h"
#include "cairn/members.grpc.pb.h"
#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/commands/usage/usage_calls.h"
#include "kv/model/cluster_version.h"
#include "kv/model/text.h"
#include "kv/telemetry/diagnosis/checks.h"
#include "kv/telemetry/diagnosis/reports.h"
#include "raft/base/join_text.h"
#include "raft/base/status.h"
#include "raft/json/json.h"

namespace cairn::ctl {
namespace {

constexpr Usage kClusterFinishUpgradeUsage = {
    .path = "cluster finish-upgrade",
    .arguments = "",
    .summary = "Turns on the formats of the members' release, which rules out a downgrade",
    .details =
        "Lists what changes for the cluster at --endpoints, and raises its cluster version. If a member runs "
        "an\n"
        "earlier release or does not respond, it names that member and changes nothing. So it does, unless\n"
        "forced, if clients would be locked out or the prefix quotas would no longer fit. Running it again "
        "does\n"
        "no harm. Needs root.",
    .examples =
        "cairnctl cluster finish-upgrade --dry-run\n"
        "cairnctl cluster finish-upgrade",
};

// What finishing the upgrade does to one cluster.
struct UpgradeEffects {
  std::vector<std::string> changes;
  std::vector<std::string> dangers;  // --force accepts these.
  std::vector<std::string> unready;  // The members that keep the version from rising.
};

std::string MembersWith(const v1::DiagnoseResponse& cluster, v1::MemberDetails::WaitingSetting setting) {
  std::vector<std::string> names;
  for (const auto& member : cluster.members()) {
    if (std::ranges::count(member.details().waiting_settings(), setting) > 0)
      names.push_back(kv::diagnosis::DisplayName(member));
  }
  return JoinText(names, ", ");
}

void AddEffectsOfSettings(const v1::DiagnoseResponse& cluster, UpgradeEffects& effects) {
  if (const std::string on = MembersWith(cluster, v1::MemberDetails::ROOT_PASSWORD_VARIABLE); !on.empty()) {
    effects.changes.push_back(fmt::format("ETCD_ROOT_PASSWORD on {} enables authentication.", on));
    effects.dangers.push_back(
        fmt::format("ETCD_ROOT_PASSWORD on {} would lock out all clients without a login. Unset it there and "
                    "restart, or give the "
                    "clients a login.",
                    on));
  }
  if (const std::string on = MembersWith(cluster, v1::MemberDetails::QUOTA_METRICS); !on.empty())
    effects.changes.push_back(
        fmt::format("On {}, the metrics of --quota-metrics are served only at --listen-metrics-urls.", on));
}

// The new version lets each tenant keep more history, which must not let one of them fill the store.
void AddEffectsOfQuotas(const v1::DiagnoseResponse& cluster, UpgradeEffects& effects) {
  if (cluster.quotas().empty()) return;
  effects.changes.emplace_back(
      "A prefix quota limits live data, and the prefix may take three times as much with its history.");
  kv::diagnosis::Findings findings;
  kv::diagnosis::CheckPrefixQuotaSetup(cluster.members(), cluster.quotas(),
                                       kv::diagnosis::Commands(cluster.members(), {}), findings);
  for (const auto& each : findings) {
    if (each.check == "prefix-quotas-exceed-disk")
      effects.dangers.push_back(
          fmt::format("the prefix quotas would no longer fit. {} {}", each.evidence, each.advice));
  }
}

absl::StatusOr<UpgradeEffects> FindUpgradeEffects(CommandContext& context) {
  CAIRN_ASSIGN_OR_RETURN(const auto cluster,
                         CallForUsage(context, kv::client::CallKind::kRead, &v1::Diagnosis::Stub::Diagnose,
                                      v1::DiagnoseRequest()));
  UpgradeEffects effects;
  effects.changes.emplace_back(
      "Releases up to 0.5.0 can no longer run this cluster, or restore its later backups in cairn's format.");
  AddEffectsOfSettings(cluster, effects);
  AddEffectsOfQuotas(cluster, effects);
  for (const auto& member : cluster.members()) {
    // A member that has never started confirms its support when it joins.
    if (member.version().supported_cluster_version() < kv::kSupportedClusterVersion &&
        !member.member().name().empty())
      effects.unready.push_back(kv::diagnosis::DisplayName(member));
  }
  return effects;
}

struct ClusterFinishUpgradeFlags {
  bool force = false;
  bool dry_run = false;

  void AddTo(FlagSet& flags) {
    flags
        .Add("force", &force,
             "finish although clients are then locked out, or the prefix quotas exceed a store")
        .Add("dry-run", &dry_run, "only list the changes, and fail if the command would");
  }
};

absl::Status RunClusterFinishUpgrade(CommandContext& context, const Arguments& arguments,
                                     const ClusterFinishUpgradeFlags& flags) {
  using kv::client::CallKind;
  if (!arguments.empty()) return BadArguments("cluster finish-upgrade takes no arguments");
  const bool json = context.options().format == "json";
  if (!json && context.options().format != "simple")
    return BadFeature("cluster finish-upgrade supports the output formats simple and json");
  CAIRN_RETURN_IF_ERROR(context.PrepareClient());
  CAIRN_ASSIGN_OR_RETURN(auto version, CallForUsage(context, CallKind::kRead, &v1::Members::Stub::Version,
                                                    v1::VersionRequest()));
  UpgradeEffects effects;
  if (version.cluster_version() < kv::kSupportedClusterVersion) {
    CAIRN_ASSIGN_OR_RETURN(effects, FindUpgradeEffects(context));
  }
  // Scripts read the standard output of a real run.
  std::string list;
  for (const std::string& change : effects.changes)
    list += fmt::format("- {}\n", kv::EscapeUnprintable(change));
  if (!flags.dry_run && !json) context.Err(list);
  if (flags.dry_run && !json) CAIRN_RETURN_IF_ERROR(context.Write(list));
  if (!flags.force && !effects.dangers.empty()) {
    return absl::FailedPreconditionError(kv::EscapeUnprintable(
        fmt::format("{} --force finishes the upgrade anyway.", JoinText(effects.dangers, " Also, "))));
  }
  if (flags.dry_run && !effects.unready.empty()) {
    return absl::FailedPreconditionError(kv::EscapeUnprintable(fmt::format(
        "these members run an earlier release or do not respond: {}", JoinText(effects.unready, ", "))));
  }
  if (!flags.dry_run) {
    CAIRN_ASSIGN_OR_RETURN(version, CallForUsage(context, CallKind::kRepeatable,
                                                 &v1::Members::Stub::RaiseVersion, v1::VersionRequest()));
  }
  if (!json) return context.Write(fmt::format("The cluster version is {}\n", version.cluster_version()));
  nlohmann::ordered_json result = {{"cluster_version", version.cluster_version()}};
  if (flags.dry_run) result["changes"] = effects.changes;
  return context.Write(DumpJson(result) + "\n");
}

}  // namespace

constexpr CliCommand kClusterFinishUpgradeCommand = {
    kClusterFinishUpgradeUsage, WithFlags<ClusterFinishUpgradeFlags, RunClusterFinishUpgrade>};

}  // namespace cairn::ctl
