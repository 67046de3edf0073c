#pragma once

#include <chrono>
#include <cstdint>
#include <deque>

#include "cairn/diagnosis.pb.h"

namespace cairn::kv::diagnosis {

inline constexpr std::chrono::minutes kChurnWindow{10};
inline constexpr std::chrono::minutes kRenewalWindow = kChurnWindow;
inline constexpr std::chrono::seconds kChartWindow{120};
inline constexpr std::chrono::seconds kDiskWindow{60};
inline constexpr std::chrono::seconds kLagWindow{5};
inline constexpr std::chrono::milliseconds kSlowLogWrite{65};  // A bound of the log write histogram.

// A member's counters since its start.
struct CounterSample {
  std::chrono::steady_clock::time_point time = {};
  std::uint64_t leaders_seen = 0;
  std::uint64_t commit = 0;
  std::uint64_t requests = 0;
  double request_seconds = 0;
  std::uint64_t log_writes = 0;
  std::uint64_t slow_log_writes = 0;
  double log_write_seconds = 0;
  std::uint64_t unauthenticated_renewals = 0;
};

// A sliding window of samples, so that a finding clears after its cause has ended. Not thread-safe.
class CounterHistory {
 public:
  // REQUIRES, for both: the sample is not older than the last one added.
  void Add(const CounterSample& sample);
  void Describe(const CounterSample& now, cairn::v1::MemberDetails& details) const;

 private:
  std::deque<CounterSample> samples_;
};

}  // namespace cairn::kv::diagnosis
