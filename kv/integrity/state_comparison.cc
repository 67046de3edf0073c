#include "kv/integrity/state_comparison.h"

#include <algorithm>
#include <utility>

#include "cairn/command.pb.h"
#include "etcd/rpc.pb.h"

namespace cairn::kv {

void StateComparison::Step(Clock::time_point now) {
  const DivergenceDetector::Findings findings = detector_.findings();
  if (findings.minority) corruption_state_.MarkCorrupt(CorruptionKind::kDivergence, *findings.minority);
  if (in_flight_->load()) return;
  if (ReportCorruptionState() || corruption_state_.is_corrupt()) return;
  if (!findings.undecided) undecided_since_.reset();
  if (findings.to_report) return Report(*findings.to_report);
  if (!findings.undecided) return ReportPeriodically(now);
  if (!undecided_since_) undecided_since_ = now;
  if (now - *undecided_since_ >= options_.timeout && RaiseCorrupt()) return;
  ReportPeriodically(now);  // A returning member may no longer have the digest of the disputed index.
}

bool StateComparison::ReportCorruptionState() {
  const bool reported_corrupt = std::ranges::binary_search(state_.alarms()->quarantined, options_.self);
  if (reported_corrupt == corruption_state_.is_corrupt()) return false;
  v1::ReportFitness report;
  report.set_member_id(options_.self.value());
  report.set_lost(corruption_state_.is_corrupt());
  Propose(CommandKind::kReportCorruptionState, report.SerializeAsString());
  return true;
}

bool StateComparison::RaiseCorrupt() {
  const Alarm own{.member = options_.self.value(), .type = AlarmType::kCorrupt};
  if (std::ranges::binary_search(state_.alarms()->raised, own)) return false;
  etcdserverpb::AlarmRequest raise;
  raise.set_action(etcdserverpb::AlarmRequest::ACTIVATE);
  raise.set_memberid(own.member);
  raise.set_alarm(etcdserverpb::CORRUPT);
  Propose(CommandKind::kAlarm, raise.SerializeAsString());
  return true;
}

void StateComparison::ReportPeriodically(Clock::time_point now) {
  if (now < next_report_) return;
  next_report_ = now + options_.interval;
  const StateDigest digest = state_.digest();
  const bool is_copy = state_.is_unconfirmed_copy();
  // The leader skips its report if the only new entry is the previous report.
  const bool has_changed = !last_reported_ || digest.index > Next(*last_reported_);
  if (is_copy ? !group_.has_leader() : !has_changed || !group_.status().is_leader()) return;
  last_reported_ = digest.index;
  Report(
      {.member = options_.self, .index = digest.index, .digest = digest.value, .unconfirmed_copy = is_copy});
}

void StateComparison::Report(const DigestReport& report) {
  v1::ReportDigest message;
  message.set_member_id(report.member.value());
  message.set_index(report.index.value());
  message.set_digest(report.digest);
  message.set_version(kDigestVersion);
  message.set_unconfirmed_copy(report.unconfirmed_copy);
  Propose(CommandKind::kReportDigest, message.SerializeAsString());
}

// Errors are ignored: the next Step() retries.
void StateComparison::Propose(CommandKind kind, const std::string& body) {
  in_flight_->store(true);
  group_.Propose(
      EncodeCommand(kind, body),
      [in_flight = in_flight_](const absl::StatusOr<std::unique_ptr<raft::ApplyResult>>& /*result*/) {
        in_flight->store(false);
      });
}

}  // namespace cairn::kv
