#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

#include "cmd/cairn-bench/operation/operation.h"
#include "jepsen/report/time_slices.h"
#include "raft/base/histogram.h"

namespace cairn::bench {

// Latencies and errors in one time interval.
struct IntervalStats {
  Histogram latencies;  // Successful requests only.
  std::int64_t errors = 0;

  void Merge(const IntervalStats& other);
};

// Results of the measured requests. Not thread-safe: each thread has its own, merged at the end.
class LoadStats {
 public:
  using Series = jepsen::report::TimeSlices<IntervalStats>;

  // `at` is the request's scheduled start, relative to the start of measuring. Results are bucketed by it, so
  // that a stall appears where it began.
  void RecordSuccess(Clock::duration at, Clock::duration latency, bool found);
  void RecordFailure(Clock::duration at, Clock::duration latency, const std::string& text);
  // Records an error for a request that timed out waiting for an idle client.
  void RecordUnsent(Clock::duration at, Clock::duration latency);
  // Marks one recorded success as completed after the end of the measurement.
  void RecordLate() { ++late_; }
  void Merge(const LoadStats& other);
  void ClearSuccesses();

  // One slice per second; wider slices if the run exceeds ten minutes.
  const Series& series() const { return series_; }
  IntervalStats Total() const;
  // Counts of the first few distinct error messages.
  const std::map<std::string, std::int64_t>& error_texts() const { return error_texts_; }
  std::int64_t not_found() const { return not_found_; }
  std::int64_t unsent() const { return unsent_; }
  std::int64_t late() const { return late_; }
  // Ends a run with a total, so that a final backoff is not measured.
  Clock::duration last_response() const { return last_response_; }

 private:
  static constexpr std::int64_t kSecond = 1'000'000'000;
  static constexpr std::size_t kMaxSlices = 600;  // 17 KB each.

  Series series_{kSecond, kMaxSlices};
  std::map<std::string, std::int64_t> error_texts_;
  std::int64_t not_found_ = 0;
  std::int64_t unsent_ = 0;
  std::int64_t late_ = 0;
  Clock::duration last_response_{0};
};

}  // namespace cairn::bench
