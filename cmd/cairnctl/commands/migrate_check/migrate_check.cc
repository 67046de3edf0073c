#include <memory>
#include <string>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/commands/migrate_check/checks.h"
#include "cmd/cairnctl/commands/snapshot/etcd_access.h"
#include "cmd/cairnctl/commands/snapshot/progress_lines.h"
#include "kv/etcd/compare/rows.h"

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
        "Exit code 0: no problem. 6: the members differ. 7: another problem. 1: etcd could not be examined.",
    .examples =
        "cairnctl --endpoints etcd1.example:2379 migrate check --way live\n"
        "cairnctl migrate check -w json -- --config-file /etc/etcd/etcd.yaml",
};

class MigrateCheckCommand final : public Command {
 public:
  const Usage& usage() const override { return kMigrateCheckUsage; }
  void AddFlags(FlagSet& flags) override {
    flags.Add("way", &way_, "report the problems of swap, live, or both", {"swap", "live", "both"});
  }

  int Run(CommandContext& context, const FlagSet::Parsed& parsed) override {
    if (parsed.before_dashes > 0)
      return context.Fail(BadArguments("name etcd with --endpoints, and give its flags after --"));
    if (way_ != "swap" && way_ != "live" && way_ != "both")
      return context.Fail(BadFeature("--way is swap, live or both"));
    if (context.options().format != "simple" && context.options().format != "json")
      return context.Fail(BadFeature("migrate check supports the output formats simple and json"));
    const absl::StatusOr<ExitCode> code = Check(context, parsed);
    return code.ok() ? *code : context.Fail(code.status());
  }

 private:
  absl::StatusOr<ExitCode> Check(CommandContext& context, const FlagSet::Parsed& parsed) const {
    CAIRN_RETURN_IF_ERROR(context.PrepareClient());
    const kv::Progress progress = ProgressLines(context);
    CAIRN_ASSIGN_OR_RETURN(kv::etcd::compare::Membership cluster,
                           kv::etcd::compare::FindMembers(AccessOf(context), progress));
    for (const kv::etcd::compare::Member& member : cluster.members) {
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
      report.findings.push_back(
          {.check = "settings",
           .severity = MigrationFinding::Severity::kNote,
           .way = "swap",
           .cause = "etcd's settings were not checked",
           .advice = "On each of etcd's hosts, add -- and etcd's flags to this command.",
           .skipped = true});
    }
    CheckEtcdClients(settings.auth, report);
    if (way_ != "live") CheckEtcdPeerPaths(context.options(), settings.peer_tls, report);
    report.findings = Selected(report.findings);
    const ExitCode shown = context.Out(context.options().format == "json" ? report.Json() : report.Text());
    if (shown != kSuccess || report.ready()) return shown;
    return comparison.differ() ? kDamaged : kProblemsFound;
  }

  // Those of --way, the most severe first.
  [[nodiscard]] MigrationFindings Selected(const MigrationFindings& all) const {
    using Level = MigrationFinding::Severity;
    MigrationFindings selected;
    for (const Level level : {Level::kCritical, Level::kWarning, Level::kNote}) {
      for (const MigrationFinding& each : all) {
        if (each.severity == level && (way_ == "both" || each.way == "both" || each.way == way_))
          selected.push_back(each);
      }
    }
    return selected;
  }

  std::string way_ = "both";
};

}  // namespace

std::unique_ptr<Command> NewMigrateCheckCommand() { return std::make_unique<MigrateCheckCommand>(); }

}  // namespace cairn::ctl
