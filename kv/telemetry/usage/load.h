#pragma once

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>
#include <string_view>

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

}  // namespace cairn::kv::usage
