#include "kv/telemetry/trace/slow_log.h"

#include <iterator>
#include <utility>

namespace cairn::kv::trace {

void SlowLog::Add(Time now, Clock::duration duration, absl::FunctionRef<Record()> describe) {
  const Time minute = std::chrono::ceil<std::chrono::minutes>(now);
  {
    const absl::MutexLock lock(&mu_);
    ++total_;
    by_minute_.erase(by_minute_.begin(), by_minute_.lower_bound(now - kWindow));
    const Ranking& ranking = by_minute_[minute];
    if (duration <= unreported_.duration && ranking.size() == kListed &&
        duration <= ranking.rbegin()->first) {
      ++unreported_.count;
      return;
    }
  }
  Record record = describe();
  const absl::MutexLock lock(&mu_);
  ++unreported_.count;
  if (duration > unreported_.duration) {
    unreported_.slowest = record;
    unreported_.duration = duration;
  }
  Ranking& ranking = by_minute_[minute];
  ranking.emplace(duration, std::move(record));
  if (ranking.size() > kListed) ranking.erase(std::prev(ranking.end()));
}

std::vector<SlowLog::Record> SlowLog::Slowest(Time now) const {
  const absl::MutexLock lock(&mu_);
  Ranking all;
  for (const auto& [minute, ranking] : by_minute_) {
    if (minute >= now - kWindow) all.insert(ranking.begin(), ranking.end());
  }
  std::vector<Record> slowest;
  for (auto& [duration, record] : all) {
    if (slowest.size() < kListed) slowest.push_back(std::move(record));
  }
  return slowest;
}

std::uint64_t SlowLog::total() const {
  const absl::MutexLock lock(&mu_);
  return total_;
}

SlowLog::Unreported SlowLog::TakeUnreported() {
  const absl::MutexLock lock(&mu_);
  return std::exchange(unreported_, Unreported());
}

}  // namespace cairn::kv::trace
