#pragma once

#include <absl/functional/function_ref.h>
#include <absl/synchronization/mutex.h>

#include <cstdint>
#include <functional>
#include <map>
#include <vector>

#include "cairn/diagnosis.pb.h"
#include "kv/telemetry/trace/request.h"

namespace cairn::kv::trace {

// The slowest recent requests. Thread-safe.
class SlowLog {
 public:
  using Record = cairn::v1::SlowRequest;
  static constexpr std::size_t kListed = 20;
  static constexpr std::chrono::minutes kWindow{10};  // Records expire a whole minute at a time.

  // Calls `describe` only if the request is kept: under overload, all requests are slow.
  void Add(Time now, Clock::duration duration, absl::FunctionRef<Record()> describe);

  [[nodiscard]] std::vector<Record> Slowest(Time now) const;  // The slowest first.
  [[nodiscard]] std::uint64_t total() const;

  struct Unreported {
    Record slowest = {};
    Clock::duration duration = {};
    std::uint64_t count = 0;
  };
  Unreported TakeUnreported();  // Summarizes the requests added since the last call.

 private:
  using Ranking = std::multimap<Clock::duration, Record, std::greater<>>;

  mutable absl::Mutex mu_;
  std::map<Time, Ranking> by_minute_ ABSL_GUARDED_BY(mu_);  // Keyed by the end of the minute.
  Unreported unreported_ ABSL_GUARDED_BY(mu_);
  std::uint64_t total_ ABSL_GUARDED_BY(mu_) = 0;
};

}  // namespace cairn::kv::trace
