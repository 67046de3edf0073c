#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

#include "cmd/cairn-bench/operation/operation.h"
#include "jepsen/report/slices.h"
#include "raft/base/histogram.h"

namespace cairn::bench {

// Latencies and errors in one time interval.
struct Stretch {
  Histogram latencies;  // Successful requests only.
  std::int64_t errors = 0;

  void Merge(const Stretch& other);
};

// Results of the measured requests. Not thread-safe: each thread has its own, merged at the end.
class Tally {
 public:
  using Series = jepsen::report::Slices<Stretch>;

  // `at` is the request's scheduled start, relative to the start of measuring. Results are bucketed by it, so
  // that a stall appears where it began.
  void Answered(Clock::duration at, Clock::duration latency, bool found);
  void Failed(Clock::duration at, Clock::duration latency, const std::string& text);
  // Records an error for a request that timed out waiting for an idle client.
  void Unsent(Clock::duration at, Clock::duration latency);
  // Marks one recorded success as completed after the end of the measurement.
  void Late() { ++late_; }
  void Merge(const Tally& other);
  void ForgetAnswers();

  // One slice per second; wider slices if the run exceeds ten minutes.
  const Series& series() const { return series_; }
  Stretch Total() const;
  // Counts of the first few distinct error messages.
  const std::map<std::string, std::int64_t>& error_texts() const { return error_texts_; }
  std::int64_t not_found() const { return not_found_; }
  std::int64_t unsent() const { return unsent_; }
  std::int64_t late() const { return late_; }
  // Ends a run with a total, so that a final backoff is not measured.
  Clock::duration last_answer() const { return last_answer_; }

 private:
  static constexpr std::int64_t kSecond = 1'000'000'000;
  static constexpr std::size_t kMostSlices = 600;  // 17 KB each.

  Series series_{kSecond, kMostSlices};
  std::map<std::string, std::int64_t> error_texts_;
  std::int64_t not_found_ = 0;
  std::int64_t unsent_ = 0;
  std::int64_t late_ = 0;
  Clock::duration last_answer_{0};
};

}  // namespace cairn::bench
