#include "kv/feature/repair/offline/report.h"

#include <absl/time/clock.h>
#include <fmt/format.h>

#include <utility>

#include "kv/model/text.h"
#include "kv/telemetry/log/log.h"
#include "raft/base/status.h"

namespace cairn::kv::repair {

void AddRepairMetrics(const RepairHistory& history, bool in_progress, api::MetricFamilies& out) {
  out.Counter("cairn_repairs_total", "Completed self-repairs of this data directory.", history.completed);
  out.Gauge("cairn_repair_in_progress", "1 while this member is offline for a self-repair.",
            in_progress ? 1 : 0);
  out.Gauge("cairn_repair_backoff",
            "1 if repeated attempts within the last hours delay the next self-repair.",
            history.BacksOff(absl::Now()) ? 1 : 0);
}

void DescribeRepairs(const RepairHistory& history, bool enabled, cairn::v1::MemberDetails& details) {
  const absl::Time now = absl::Now();
  auto& repairs = *details.mutable_repairs();
  repairs.set_enabled(enabled);
  if (history.attempts == 0) return;
  repairs.set_completed(history.completed);
  repairs.set_recent_attempts(history.RecentAttempts(now));
  repairs.set_backoff(history.BacksOff(now));
  repairs.set_seconds_since_attempt(absl::ToInt64Seconds(now - history.last_attempt));
  repairs.set_cause(EscapeInvalidUtf8(history.cause));
}

absl::Status CheckBackoff(const RepairHistory& history) {
  const absl::Duration left = history.DelayLeft(absl::Now());
  if (left == absl::ZeroDuration()) return absl::OkStatus();
  return absl::ResourceExhaustedError(
      fmt::format("backing off for {} s after {} attempts; check this host's disk and memory",
                  absl::ToInt64Seconds(left) + 1, history.attempts));
}

void RepairWaitLog::Log(const absl::Status& reason) {
  const auto now = std::chrono::steady_clock::now();
  if (std::exchange(last_, reason.code()) == reason.code() && now < next_) return;
  next_ = now + std::chrono::seconds(30);
  LogWarning("the repair is waiting", {{"reason", std::string(MessageOf(reason))}});
}

}  // namespace cairn::kv::repair
