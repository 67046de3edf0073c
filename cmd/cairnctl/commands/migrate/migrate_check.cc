#include <string>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/cli/destination.h"
#include "cmd/cairnctl/cli/progress.h"
#include "cmd/cairnctl/commands/migrate/readiness.h"
#include "kv/feature/etcd/compare/rows.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

constexpr Usage kMigrateCheckUsage = {
    .path = "migrate check",
    .arguments = "[-- <etcd's flags>]",
    .summary = "Says what would go wrong in a migration from a running etcd",
    .details =
        "--endpoints names etcd. Compares its members, checks alarms, versions, v2 keys and proxies,\n"
        "and estimates space and time. With --, it reads the flags after it and the ETCD_* variables\n"
        "as cairnd would, and tests their files and addresses. --config-file may name a static pod's "
        "manifest.\n"
        "Changes nothing, but reads every key of every member, and needs the root role.\n"
        "Exit code 0: no problem. 6: the members differ. 7: another problem, or a check was left out.\n"
        "1: etcd could not be examined.",
    .examples =
        "cairnctl --endpoints etcd1.example:2379 migrate check --way live\n"
        "cairnctl migrate check -w json -- --config-file /etc/etcd/etcd.yaml",
};

struct MigrateCheckFlags {
  std::string way = "both";

  void AddTo(FlagSet& flags) {
    flags.Add("way", &way, "report the problems of swap, live, or both", {"swap", "live", "both"});
  }
};

// Those of --way, the most severe first.
MigrationFindings SelectedFindings(const MigrationFindings& all, const MigrateCheckFlags& flags) {
  using Level = MigrationFinding::Severity;
  MigrationFindings selected;
  for (const Level level : {Level::kCritical, Level::kWarning, Level::kNote}) {
    for (const MigrationFinding& each : all) {
      if (each.severity == level && (flags.way == "both" || each.way == "both" || each.way == flags.way))
        selected.push_back(each);
    }
  }
  return selected;
}

absl::Status CheckMigration(CommandContext& context, const FlagSet::Parsed& parsed,
                            const MigrateCheckFlags& flags) {
  CAIRN_RETURN_IF_ERROR(context.PrepareClient());
  const kv::Progress progress = ProgressLines(context);
  CAIRN_ASSIGN_OR_RETURN(kv::etcd::compare::EtcdMemberList cluster,
                         kv::etcd::compare::FindMembers(AccessOf(context), progress));
  for (const kv::etcd::compare::EtcdMemberInfo& member : cluster.members) {
    if (member.found() && member.connection.etcd->maintenance().Version(0, context.call_options()).ok())
      return absl::FailedPreconditionError("the server is cairn: give --endpoints the URLs of etcd");
  }
  CAIRN_ASSIGN_OR_RETURN(const auto comparison, kv::etcd::compare::CompareMembers(cluster, progress));
  CAIRN_ASSIGN_OR_RETURN(const auto alarms, context.client().maintenance().Alarms(context.call_options()));
  CAIRN_ASSIGN_OR_RETURN(const bool auth_enabled, kv::etcd::compare::ReadAuthEnabled(
                                                      comparison.groups.front().front()->connection, {}));
  Readiness report{.cluster = cluster,
                   .comparison = comparison,
                   .auth_enabled = auth_enabled,
                   .estimate = EstimateMigration(cluster, comparison),
                   .findings = {}};
  CheckEtcdCluster(alarms, report);
  CheckEtcdV2Keys(context.options(), report);
  CheckedSettings settings;
  if (parsed.dashes) {
    settings = CheckEtcdSettings(parsed.arguments, report);
  } else {
    report.findings.push_back({.check = "settings",
                               .severity = MigrationFinding::Severity::kNote,
                               .way = "swap",
                               .cause = "etcd's settings were not checked",
                               .advice = "On each of etcd's hosts, add -- and etcd's flags to this command. "
                                         "A live takeover needs only --way live.",
                               .skipped = true});
  }
  CheckEtcdClients(settings.auth, report);
  if (!auth_enabled && !context.options().tls.options.cert_file.empty()) {
    report.findings.push_back({.check = "client-certificates",
                               .severity = MigrationFinding::Severity::kNote,
                               .way = "live",
                               .cause = "with --follow-etcd-cert, cairn serves no keys while one of its "
                                        "client URLs needs no certificate",
                               .advice = "Give cairn https:// client URLs and etcd's --trusted-ca-file."});
  }
  if (flags.way != "live") CheckEtcdPeerPaths(context.options(), settings.peer_tls, report);
  report.findings = SelectedFindings(report.findings, flags);
  CAIRN_RETURN_IF_ERROR(context.Write(context.options().format == "json" ? report.Json() : report.Text()));
  if (report.ready()) return absl::OkStatus();
  return ExitWith(comparison.differ() ? kDamaged : kProblemsFound);
}

absl::Status RunMigrateCheck(CommandContext& context, const Arguments& /*arguments*/,
                             const MigrateCheckFlags& flags) {
  if (context.flags().parsed().before_dashes > 0)
    return BadArguments("name etcd with --endpoints, and give its flags after --");
  if (flags.way != "swap" && flags.way != "live" && flags.way != "both")
    return BadFeature("--way is swap, live or both");
  if (context.options().format != "simple" && context.options().format != "json")
    return BadFeature("migrate check supports the output formats simple and json");
  return CheckMigration(context, context.flags().parsed(), flags);
}

}  // namespace

constexpr CliCommand kMigrateCheckCommand = {kMigrateCheckUsage,
                                             WithFlags<MigrateCheckFlags, RunMigrateCheck>};

}  // namespace cairn::ctl
