#include "cmd/cairnctl/commands/history/undo_checks.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <string>

#include "cairn/diagnosis.grpc.pb.h"
#include "cmd/cairnctl/commands/usage/quota_forecast.h"
#include "cmd/cairnctl/commands/usage/usage_calls.h"
#include "cmd/cairnctl/output/go_text.h"
#include "raft/base/join_text.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

constexpr std::size_t kForeignKeysNamed = 10;

std::string WarningAboutOtherWriters(KeyTimeline& cluster, const KeySelection& keys,
                                     const UndoWriter::Written& written) {
  if (written.last_revision - written.first_revision + 1 == std::ssize(written.revisions)) return "";
  std::set<std::string> named;
  std::int64_t changes = 0;
  const auto take = [&](const mvccpb::KeyValue& kv, const kv::Stamp& /*stamp*/) {
    if (!std::ranges::binary_search(written.revisions, kv.mod_revision())) {
      ++changes;
      if (named.size() < kForeignKeysNamed) named.insert(Quoted(kv.key()));
    }
    return absl::OkStatus();
  };
  if (!cluster
           .ForEachChange(keys, kv::Revision{written.first_revision}, kv::Revision{written.last_revision},
                          take)
           .ok())
    return "Warning: undoing this would also undo what others wrote to these keys meanwhile.\n";
  if (changes == 0) return "";
  return fmt::format(
      "Warning: undoing this would also undo changes that others made meanwhile ({}), to keys such as {}\n",
      changes, JoinText(named, " "));
}

// A member names its clients only to root.
absl::StatusOr<bool> IsExemptFromQuotas(CommandContext& context) {
  v1::DiagnoseRequest request;
  request.set_local(true);
  CAIRN_ASSIGN_OR_RETURN(const auto report, CallForUsage(context, kv::client::CallKind::kRead,
                                                         &v1::Diagnosis::Stub::Diagnose, request));
  return std::ranges::none_of(report.members(),
                              [](const auto& each) { return each.details().load().needs_root(); });
}

}  // namespace

std::string WarningsAboutPlan(const UndoPlan& plan) {
  std::string text;
  if (const std::int64_t leased = plan.Count(UndoPlan::State::kLeased); leased > 0) {
    text += fmt::format(
        "Keys of live leases stay as they are ({}). --include-leased takes them back too; running "
        "clients may then lose keys, or get back claims that they have released.\n",
        leased);
  }
  if (const std::int64_t locks = plan.Count(UndoPlan::State::kLock); locks > 0) {
    text += fmt::format(
        "Keys of locks and elections stay as they are ({}). If the mistake deleted one, restart its "
        "client. If they are registrations instead, add --include-locks.\n",
        locks);
  }
  if (plan.Count(UndoPlan::State::kChanged) > 0)
    text += "Without --from, keys that have changed since are taken back too.\n";
  return text;
}

std::string WarningsAboutReversal(const UndoPlan& plan, const KeySelection& keys, const UndoPoints& points,
                                  const UndoWriter::Written& written) {
  if (written.revisions.empty()) return "";
  std::string text = WarningAboutOtherWriters(*points.now.timeline, keys, written);
  if (plan.already_back > 0) {
    text += fmt::format(
        "Warning: undoing this leaves out the keys that were back already ({}). To include them, use --to "
        "{}.\n",
        plan.already_back, points.from.revision);
  }
  return text;
}

absl::Status CheckUndoFitsQuotas(CommandContext& context, const UndoPlan& plan) {
  QuotaForecast forecast(context);
  if (!forecast.has_quotas()) return absl::OkStatus();
  for (const UndoPlan::Step& step : plan.steps) {
    if (step.state != UndoPlan::State::kPending) continue;
    CAIRN_ASSIGN_OR_RETURN(const KeyDifference write, plan.WriteOf(step));
    forecast.Add(write);
  }
  const auto exceeded = forecast.Exceeded();
  if (exceeded.empty()) return absl::OkStatus();
  CAIRN_ASSIGN_OR_RETURN(const bool exempt, IsExemptFromQuotas(context));
  for (const auto& [prefix, after] : exceeded) {
    const std::string cause = "the undo " + ExcessText(prefix, after.usage);
    if (after.rejects && !exempt)
      return absl::ResourceExhaustedError(cause +
                                          "; nothing was written. Root can run it, or raise the quota");
    context.Err(
        fmt::format("Warning: {}. Raise the quota, or its clients cannot write afterwards.\n", cause));
  }
  return absl::OkStatus();
}

}  // namespace cairn::ctl
