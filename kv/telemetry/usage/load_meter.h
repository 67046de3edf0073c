#pragma once

#include <absl/synchronization/mutex.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <list>
#include <string_view>
#include <vector>

#include "cairn/usage.pb.h"

namespace cairn::v1 {

class LoadReport;

}  // namespace cairn::v1

namespace cairn::kv::usage {

// Ranks unlike loads: a request, a kilobyte, a millisecond of waiting and a revision of lag weigh the same.
constexpr double WeightOf(double requests, double bytes, double waiting_seconds, std::uint64_t watch_lag) {
  return requests + bytes * 1e-3 + waiting_seconds * 1e3 + static_cast<double>(watch_lag);
}

struct Load {
  std::uint64_t requests = 0;
  std::uint64_t rejected = 0;
  std::uint64_t received_bytes = 0;
  std::uint64_t sent_bytes = 0;
  std::chrono::duration<double> waiting = {};
  std::uint64_t watch_lag = 0;

  void Add(const Load& other) {
    requests += other.requests;
    rejected += other.rejected;
    received_bytes += other.received_bytes;
    sent_bytes += other.sent_bytes;
    waiting += other.waiting;
    watch_lag = std::max(watch_lag, other.watch_lag);
  }
  [[nodiscard]] double weight() const {
    return WeightOf(static_cast<double>(requests), static_cast<double>(received_bytes + sent_bytes),
                    waiting.count(), watch_lag);
  }
};

// The first bytes of a user name, address or prefix, stored without allocating.
class ShortName {
 public:
  static constexpr std::size_t kMaxBytes = 95;

  ShortName() = default;
  explicit ShortName(std::string_view name)
      : size_(static_cast<std::uint8_t>(name.copy(bytes_.data(), kMaxBytes))) {}
  [[nodiscard]] std::string_view view() const { return {bytes_.data(), size_}; }

 private:
  std::array<char, kMaxBytes> bytes_{};
  std::uint8_t size_ = 0;
};

// The Space-Saving sketch (Metwally et al., 2005), split by hash into small sets so that an update takes
// constant time and allocates nothing. A name with over an eighth of its set's weight is always present:
// about 0.4 % of the total. Its load counts from when it last entered, so it is never overstated.
class HeavyHitters {
 public:
  struct Entry {
    Load load;
    ShortName name;
  };

  void Add(std::string_view name, const Load& load);
  void Clear();
  [[nodiscard]] std::vector<Entry> Entries() const;

 private:
  static constexpr std::size_t kSets = 32;
  static constexpr std::size_t kWays = 8;
  struct Set {
    std::array<std::size_t, kWays> hashes{};
    std::array<double, kWays> weights{};  // Includes the weight of the evicted names. 0: unused.
    std::array<Entry, kWays> entries{};
  };

  std::array<Set, kSets> sets_{};
};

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

using LoadRows = google::protobuf::RepeatedPtrField<cairn::v1::LoadRow>;

inline constexpr int kMaxLoadRows = 64;

double WeightOf(const cairn::v1::LoadRow& row);
double MeanWaitSeconds(const cairn::v1::LoadRow& row);

// Adds up the rows with equal names.
void AddReport(const cairn::v1::LoadReport& part, cairn::v1::LoadReport& sum);
// Sorts each list and cuts it to kMaxLoadRows.
void KeepHeaviest(cairn::v1::LoadReport& report);
// Leaves only the totals.
void WithholdNames(cairn::v1::LoadReport& report);

}  // namespace cairn::kv::usage
