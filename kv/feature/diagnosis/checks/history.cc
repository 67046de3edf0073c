#include "kv/feature/diagnosis/checks/history.h"

#include <algorithm>
#include <iterator>

namespace cairn::kv::diagnosis {

void CounterHistory::Add(const CounterSample& sample) {
  samples_.push_back(sample);
  while (samples_.size() > 1 && sample.time - samples_[1].time >= kChurnWindow) samples_.pop_front();
}

void CounterHistory::Describe(const CounterSample& now, cairn::v1::MemberDetails& details) const {
  const auto before = [&](std::chrono::seconds window) {
    const auto after = std::ranges::upper_bound(samples_, now.time - window, {}, &CounterSample::time);
    return after == samples_.begin() ? CounterSample{} : *std::prev(after);
  };
  // The first leader after a start is no change.
  const auto changes = [](const CounterSample& sample) {
    return std::max<std::uint64_t>(sample.leaders_seen, 1) - 1;
  };
  details.set_leader_changes(changes(now) - changes(before(kChurnWindow)));
  details.set_earlier_commit(before(kLagWindow).commit);
  details.set_unauthenticated_renewals(now.unauthenticated_renewals -
                                       before(kRenewalWindow).unauthenticated_renewals);
  const CounterSample disk = before(kDiskWindow);
  details.set_log_writes(now.log_writes - disk.log_writes);
  details.set_slow_log_writes(now.slow_log_writes - disk.slow_log_writes);
  details.set_log_write_seconds(now.log_write_seconds - disk.log_write_seconds);

  for (std::size_t i = 1; i < samples_.size(); ++i) {
    const CounterSample& start = samples_[i - 1];
    const CounterSample& end = samples_[i];
    if (now.time - end.time > kChartWindow) continue;
    auto& interval = *details.add_intervals();
    interval.set_age_seconds(std::chrono::duration<double>(now.time - end.time).count());
    interval.set_seconds(std::chrono::duration<double>(end.time - start.time).count());
    interval.set_requests(end.requests - start.requests);
    interval.set_request_seconds(end.request_seconds - start.request_seconds);
    interval.set_log_writes(end.log_writes - start.log_writes);
    interval.set_log_write_seconds(end.log_write_seconds - start.log_write_seconds);
  }
}

}  // namespace cairn::kv::diagnosis
