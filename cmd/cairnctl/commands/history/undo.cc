#include <absl/strings/ascii.h>
#include <fmt/format.h>

#include <algorithm>

#include "cmd/cairnctl/cli/line_reader.h"
#include "cmd/cairnctl/commands/history/known_leases.h"
#include "cmd/cairnctl/commands/history/timeline_command.h"
#include "cmd/cairnctl/commands/history/undo_checks.h"
#include "cmd/cairnctl/commands/history/undo_writer.h"
#include "kv/store/stamps/resolve_time.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

constexpr Usage kUndoUsage = {
    .path = "undo",
    .arguments = "<key> [range_end]",
    .summary = "Takes keys back to an earlier moment, by writing new revisions",
    .details =
        "Shows the keys to create (+), delete (-), change (~) and skip (!), and asks before it writes.\n"
        "Skips locks, keys with a lease, and keys that change after the plan; the exit code is then 1.\n"
        "A moment is a revision, an RFC 3339 time, or a duration before now.",
    .examples =
        "cairnctl undo /app/ --prefix --to 10m\n"
        "cairnctl undo /app/ --prefix --from 1201 --to 1200    only the changes of revision 1201\n"
        "cairnctl undo --kubernetes-namespace shop --to 2m --dry-run\n"
        "cairnctl undo /app/ --prefix --to 2d --archive s3://bucket/prod --yes",
};

using UndoState = UndoPlan::State;

constexpr std::int64_t kUndoStepsShown = 50;

absl::Status ListPendingSteps(const UndoPlan& plan, std::int64_t limit, ChangeReport& report) {
  std::int64_t pending = 0;
  for (const UndoPlan::Step& step : plan.steps) {
    if (step.state != UndoState::kPending || ++pending > limit) continue;
    CAIRN_ASSIGN_OR_RETURN(const KeyDifference write, plan.WriteOf(step));
    CAIRN_RETURN_IF_ERROR(report.Difference(write));
  }
  if (pending > limit) report.Line(fmt::format("... and {} more; --dry-run lists all", pending - limit));
  return absl::OkStatus();
}

absl::Status ReportSkippedStep(UndoPlan::Step step, const mvccpb::KeyValue& wanted, ChangeReport& report) {
  if (step.state == UndoState::kChanged)
    return report.Skipped(wanted.key(), "changed", "it has changed since");
  if (step.state == UndoState::kLock)
    return report.Skipped(wanted.key(), "lock", "it belongs to a lock or election");
  if (step.state == UndoState::kLeased)
    return report.Skipped(wanted.key(), "leased", "it belongs to a live lease");
  if (step.state == UndoState::kLeaseEnded)
    return report.Skipped(wanted.key(), "lease_ended",
                          fmt::format("its lease {:x} has ended{}", wanted.lease(),
                                      step.exists ? "; its present value stays" : ""));
  return report.Skipped(
      wanted.key(), "too_large",
      "restore it with get --rev and put, since a transaction with it exceeds --max-request-bytes");
}

// Lists the skipped steps that are not yet `listed`.
absl::Status ListSkippedSteps(const UndoPlan& plan, std::vector<bool>& listed, ChangeReport& report) {
  listed.resize(plan.steps.size());
  for (std::size_t i = 0; i < plan.steps.size(); ++i) {
    const UndoPlan::Step& step = plan.steps[i];
    if (listed[i] || step.state == UndoState::kPending || step.state == UndoState::kWritten) continue;
    listed[i] = true;
    CAIRN_ASSIGN_OR_RETURN(const KeyDifference write, plan.WriteOf(step));
    CAIRN_RETURN_IF_ERROR(ReportSkippedStep(step, write.after, report));
  }
  return absl::OkStatus();
}

std::string UndoSummary(const UndoPlan& plan, const UndoPoints& points) {
  const auto count = [&plan](bool exists, bool existed) {
    return std::ranges::count_if(plan.steps, [=](const UndoPlan::Step& step) {
      return step.state == UndoState::kPending && step.exists == exists && (step.created != 0) == existed;
    });
  };
  return fmt::format("From revision {} back to {}: {} to create, {} to change, {} to delete, {} skipped.",
                     points.from.revision, points.to.revision, count(false, true), count(true, true),
                     count(true, false), std::ssize(plan.steps) - plan.Count(UndoState::kPending));
}

// An absent key whose lease has ended would be gone without the mistake too.
bool IsLeftWrong(const UndoPlan::Step& step) {
  if (step.state == UndoState::kLeaseEnded) return step.exists;
  return step.state != UndoState::kPending && step.state != UndoState::kWritten;
}

absl::Status ConfirmUndo(CommandContext& context) {
  context.Err("Write these changes? [y/N] ");
  const std::optional<std::string> line = InputLineReader(stdin).Next();
  if (!line) {
    context.Err("\n");
    return absl::CancelledError(
        "nothing was written, because the input has ended; --yes writes without asking");
  }
  const std::string reply = absl::AsciiStrToLower(absl::StripAsciiWhitespace(*line));
  return reply == "y" || reply == "yes" ? absl::OkStatus() : absl::CancelledError("nothing was written");
}

struct UndoFlags {
  TimelineFlags timeline;
  bool dry_run = false;
  UndoScope scope;
  bool yes = false;

  void AddTo(FlagSet& flags) {
    timeline.AddTo(flags, "keep the changes after this moment; default: now",
                   "the moment to go back to; required");
    flags.Add("dry-run", &dry_run, "list the whole plan and write nothing")
        .Add("include-leased", &scope.leased, "also take back keys of live leases, other than locks")
        .Add("include-locks", &scope.locks, "also take back keys named NAME/LEASE-ID; unsafe for real locks")
        .Add("yes", &yes, "write without asking");
  }
};

// Makes the plan of one undo, shows it and writes it.
class UndoRunner {
 public:
  explicit UndoRunner(UndoFlags flags) : flags_(std::move(flags)) {}

  absl::Status Run(CommandContext& context, const Arguments& arguments) {
    return RunTimelineQuery(
        context, arguments, flags_.timeline, {.command = kUndoUsage.path, .json_lines = false},
        [&](const TimelineQuery& query, ChangeReport& report) { return Undo(context, query, report); });
  }

 private:
  absl::Status Undo(CommandContext& context, const TimelineQuery& query, ChangeReport& report) {
    if (!query.to)
      return BadArguments(
          "undo needs --to: a revision, an RFC 3339 time, or a duration such as 10m; `history` lists the "
          "revisions");
    if (report.json() && !flags_.yes && !flags_.dry_run)
      return BadArguments("with -w json, undo needs --yes or --dry-run");
    CAIRN_ASSIGN_OR_RETURN(const Timelines timelines,
                           OpenTimelines(context, flags_.timeline, /*needs_cluster=*/true));
    CAIRN_ASSIGN_OR_RETURN(const UndoPoints points, PointsOf(query, timelines));
    KnownLeases leases(context);
    UndoScope scope = flags_.scope;
    // Within a namespace, leases only make events expire, and no client holds them.
    if (!query.keys.kubernetes_namespace.empty()) scope.leased = true;
    CAIRN_ASSIGN_OR_RETURN(
        plan_, PlanUndo(query.keys, points, [&](std::int64_t id) { return leases.Exists(id); }, scope));
    CAIRN_RETURN_IF_ERROR(ShowPlan(points, report));
    context.Err(plan_.steps.empty() ? query.keys.HintIfNothingFound() : WarningsAboutPlan(plan_));
    if (!plan_.steps.empty() && !query.keys.kubernetes_namespace.empty())
      context.Err(
          "Warning: a running kube-controller-manager may delete or replace restored objects that have an "
          "owner, such as replica sets. Stop it during the undo to keep them.\n");
    const v1::ResolveResponse& member = timelines.cluster->present();
    UndoWriter writer(context, plan_,
                      {.operations = member.max_txn_ops(), .bytes = member.max_request_bytes()});
    absl::Status status = CheckUndoFitsQuotas(context, plan_);
    if (status.ok() && !flags_.dry_run) status = Write(context, points, writer);
    status.Update(ShowResult(writer.written(), timelines.foreign, report));
    context.Err(WarningsAboutReversal(plan_, query.keys, points, writer.written()));
    const std::int64_t left = std::ranges::count_if(plan_.steps, IsLeftWrong);
    if (!status.ok() || flags_.dry_run || left == 0) return status;
    return absl::AbortedError(fmt::format("{} of {} keys could not be taken back", left, plan_.steps.size()));
  }

  static absl::StatusOr<UndoPoints> PointsOf(const TimelineQuery& query, const Timelines& timelines) {
    CAIRN_ASSIGN_OR_RETURN(const TimelinePoint to, timelines.At(*query.to));
    // An archive may know a time before the first write. Nobody means that: it deletes every key.
    if (to.revision == kv::kFirstRevision && to.timeline == timelines.archive.get() &&
        !std::holds_alternative<kv::Revision>(*query.to))
      return absl::OutOfRangeError(fmt::format("{} then; --to 1 deletes the keys", kv::kClusterWasEmpty));
    UndoPoints points{.to = to, .from = timelines.now(), .now = timelines.now()};
    if (!query.from) return points;
    CAIRN_ASSIGN_OR_RETURN(points.from, timelines.InClusterOrArchive(*query.from));
    if (points.from.foreign == to.foreign && points.from.revision < to.revision) {
      return BadArguments(
          fmt::format("undo goes back in time, but --from (revision {}) is before --to (revision {})",
                      points.from.revision, to.revision));
    }
    return points;
  }

  absl::Status ShowPlan(const UndoPoints& points, ChangeReport& report) {
    report.Field("from", points.from.revision.value());
    report.Field("to", points.to.revision.value());
    report.BeginList("plan");
    CAIRN_RETURN_IF_ERROR(
        ListPendingSteps(plan_, flags_.dry_run || report.json() ? INT64_MAX : kUndoStepsShown, report));
    report.BeginList("skipped");
    CAIRN_RETURN_IF_ERROR(ListSkippedSteps(plan_, listed_, report));
    report.Line(UndoSummary(plan_, points));
    return report.Flush();
  }

  absl::Status Write(CommandContext& context, const UndoPoints& points, UndoWriter& writer) const {
    if (plan_.Count(UndoState::kPending) == 0) return absl::OkStatus();
    const std::string resume =
        fmt::format("repeat the command with --from {} --to {}", points.from.revision, points.to.revision);
    CAIRN_ASSIGN_OR_RETURN(const bool atomic, writer.FitsOneTransaction());
    if (!atomic)
      context.Err(
          fmt::format("This takes several transactions. If it is interrupted, {}\nAfter a compaction, that "
                      "needs --archive.\n",
                      resume));
    if (!flags_.yes) CAIRN_RETURN_IF_ERROR(ConfirmUndo(context));
    absl::Status status = writer.Write();
    if (!status.ok() && plan_.Count(UndoState::kPending) > 0)
      context.Err(fmt::format("To write the remaining keys, {}\n", resume));
    return status;
  }

  absl::Status ShowResult(const UndoWriter::Written& written, bool foreign, ChangeReport& report) {
    CAIRN_RETURN_IF_ERROR(ListSkippedSteps(plan_, listed_, report));
    const std::int64_t keys = plan_.Count(UndoState::kWritten);
    report.Field("written", keys);
    report.Field("transactions", std::ssize(written.revisions));
    report.Field("first_revision", written.first_revision);
    report.Field("last_revision", written.last_revision);
    if (keys > 0) {
      report.Line(fmt::format(
          "Wrote {} key{} in {} transaction{}. To undo this, repeat the command {}with --from {} --to {}",
          keys, keys == 1 ? "" : "s", std::ssize(written.revisions),
          std::ssize(written.revisions) == 1 ? "" : "s", foreign ? "without the archive's flags and " : "",
          written.last_revision, written.first_revision - 1));
    }
    return report.Finish();
  }

  UndoFlags flags_;
  UndoPlan plan_;
  std::vector<bool> listed_;  // The skipped steps that the report has named.
};

absl::Status RunUndo(CommandContext& context, const Arguments& arguments, const UndoFlags& flags) {
  return UndoRunner(flags).Run(context, arguments);
}

}  // namespace

constexpr CliCommand kUndoCommand = {kUndoUsage, WithFlags<UndoFlags, RunUndo>};

}  // namespace cairn::ctl
