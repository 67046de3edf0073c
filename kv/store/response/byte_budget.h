#pragma once

#include <atomic>
#include <cstddef>
#include <memory>
#include <utility>

namespace cairn::kv {

// A memory budget shared by several owners. Thread-safe.
class ByteBudget {
 public:
  explicit ByteBudget(std::size_t limit) : limit_(limit) {}

  // False, and nothing taken, if less than `bytes` is left.
  bool MaybeTake(std::size_t bytes) {
    std::size_t used = used_.load(std::memory_order_relaxed);
    do {
      if (bytes > limit_ - used) return false;
    } while (!used_.compare_exchange_weak(used, used + bytes, std::memory_order_relaxed));
    return true;
  }
  void Release(std::size_t bytes) { used_.fetch_sub(bytes, std::memory_order_relaxed); }
  [[nodiscard]] std::size_t used() const { return used_.load(std::memory_order_relaxed); }

 private:
  const std::size_t limit_;
  std::atomic<std::size_t> used_{0};  // Invariant: <= limit_.
};

// One owner's share of a budget, released on destruction. It keeps the budget alive, because a message in
// flight may outlive its source. Not thread-safe.
class ByteCharge {
 public:
  explicit ByteCharge(std::shared_ptr<ByteBudget> budget) : budget_(std::move(budget)) {}
  ~ByteCharge() {
    if (budget_ != nullptr) budget_->Release(bytes_);
  }
  ByteCharge(ByteCharge&& other) noexcept
      : budget_(std::move(other.budget_)), bytes_(std::exchange(other.bytes_, 0)) {}
  ByteCharge& operator=(ByteCharge&&) = delete;

  // Raises the share to `bytes`. Returns false, changing nothing, if the budget does not allow it.
  bool MaybeRaiseTo(std::size_t bytes) {
    if (bytes <= bytes_) return true;
    if (!budget_->MaybeTake(bytes - bytes_)) return false;
    bytes_ = bytes;
    return true;
  }
  void ShrinkTo(std::size_t bytes) {
    if (bytes < bytes_) budget_->Release(std::exchange(bytes_, bytes) - bytes);
  }
  void Release() { budget_->Release(std::exchange(bytes_, 0)); }
  [[nodiscard]] std::size_t bytes() const { return bytes_; }

 private:
  std::shared_ptr<ByteBudget> budget_;  // Null when moved from.
  std::size_t bytes_ = 0;
};

}  // namespace cairn::kv
