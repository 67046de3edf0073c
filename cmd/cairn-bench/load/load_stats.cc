#include "cmd/cairn-bench/load/load_stats.h"

#include <algorithm>

namespace cairn::bench {
namespace {

constexpr std::size_t kErrorTexts = 8;

std::int64_t Nanoseconds(Clock::duration time) { return std::chrono::nanoseconds(time).count(); }

}  // namespace

void IntervalStats::Merge(const IntervalStats& other) {
  latencies.Merge(other.latencies);
  errors += other.errors;
}

void LoadStats::RecordSuccess(Clock::duration at, Clock::duration latency, bool found) {
  series_.At(Nanoseconds(at)).latencies.Record(Nanoseconds(latency));
  not_found_ += found ? 0 : 1;
  last_response_ = std::max(last_response_, at + latency);
}

void LoadStats::RecordFailure(Clock::duration at, Clock::duration latency, const std::string& text) {
  ++series_.At(Nanoseconds(at)).errors;
  if (error_texts_.size() < kErrorTexts || error_texts_.contains(text)) ++error_texts_[text];
  last_response_ = std::max(last_response_, at + latency);
}

void LoadStats::RecordUnsent(Clock::duration at, Clock::duration latency) {
  ++unsent_;
  RecordFailure(at, latency, "not sent within its timeout: all clients were waiting");
}

void LoadStats::Merge(const LoadStats& other) {
  // Iterate backwards: the latest slice widens this series to match the other.
  const auto& slices = other.series_.values();
  for (std::size_t i = slices.size(); i > 0; --i) {
    series_.At(static_cast<std::int64_t>(i - 1) * other.series_.width()).Merge(slices[i - 1]);
  }
  for (const auto& [text, count] : other.error_texts_) error_texts_[text] += count;
  not_found_ += other.not_found_;
  unsent_ += other.unsent_;
  late_ += other.late_;
  last_response_ = std::max(last_response_, other.last_response_);
}

void LoadStats::ClearSuccesses() {
  for (std::size_t i = 0; i < series_.values().size(); ++i) {
    series_.At(static_cast<std::int64_t>(i) * series_.width()).latencies = {};
  }
  not_found_ = 0;
  late_ = 0;
}

IntervalStats LoadStats::Total() const {
  IntervalStats total;
  for (const IntervalStats& interval : series_.values()) total.Merge(interval);
  return total;
}

}  // namespace cairn::bench
