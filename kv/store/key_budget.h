#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <limits>

namespace cairn::kv {

// Limits the number of keys that one request may scan. Every visit counts, including tombstones, keys newer
// than the read revision and filtered keys. Any thread may set `cancelled` to exhaust the budget; otherwise
// not thread-safe.
class KeyBudget {
 public:
  static constexpr std::uint64_t kUnlimited = std::numeric_limits<std::uint64_t>::max();
  // Reading this many value bytes costs as much as one key.
  static constexpr std::size_t kValueBytesPerKey = 4 << 10;

  // `cancelled` may be null.
  explicit KeyBudget(std::uint64_t keys, const std::atomic<bool>* cancelled = nullptr)
      : left_(keys), cancelled_(cancelled) {}
  static KeyBudget Unlimited() { return KeyBudget(kUnlimited); }

  // Consumes one key. Returns false if the budget is exhausted.
  bool TryConsume() {
    if (left_ == 0 || IsCancelled()) return false;
    if (left_ != kUnlimited) --left_;
    return true;
  }

  // Consumes up to `keys`.
  void Charge(std::uint64_t keys) {
    if (left_ != kUnlimited) left_ -= std::min(left_, keys);
  }

  // Replaces the remaining budget.
  void Refill(std::uint64_t keys) { left_ = keys; }

  [[nodiscard]] bool IsCancelled() const {
    return cancelled_ != nullptr && cancelled_->load(std::memory_order_relaxed);
  }

 private:
  std::uint64_t left_;
  const std::atomic<bool>* const cancelled_;
};

}  // namespace cairn::kv
