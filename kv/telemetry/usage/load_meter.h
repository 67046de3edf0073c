#pragma once

#include <absl/synchronization/mutex.h>

#include <array>
#include <chrono>
#include <list>
#include <string_view>

#include "kv/telemetry/usage/heavy_hitters.h"

namespace cairn::v1 {
class LoadReport;
}

namespace cairn::kv::usage {

struct Origin {
  std::string_view user;
  std::string_view address;  // With the port.
  std::string_view prefix;   // Empty for a request without a key.
};

// A member's recent load by origin: that of the current period and the one before. Thread-safe.
class LoadMeter {
 public:
  using Time = std::chrono::steady_clock::time_point;
  static constexpr std::chrono::seconds kPeriod{5};

  // One thread's counts, in 320 KiB. Only a report competes for its lock.
  class Shard {
   public:
    explicit Shard(Time start) : start_(start) {}
    void Add(const Origin& origin, const Load& load, Time now);
    void AddTo(cairn::v1::LoadReport& report, Time now) const;

   private:
    struct Period {
      std::int64_t number = 0;
      Load total;
      HeavyHitters users, clients, connections, prefixes;
    };

    const Time start_;
    mutable absl::Mutex mu_;
    std::array<Period, 2> periods_ ABSL_GUARDED_BY(mu_);
  };

  Shard& NewShard(Time now);  // Lives as long as the meter.
  [[nodiscard]] cairn::v1::LoadReport Report(Time now) const;

 private:
  mutable absl::Mutex mu_;
  std::list<Shard> shards_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::kv::usage
