#pragma once

#include <atomic>
#include <cstddef>
#include <utility>

#include "raft/base/assert.h"

namespace cairn::kv {

// From this size on an answer is large: it is refused when too much is held already, and given up when nobody
// takes it. Below it, the number of requests bounds the sum.
inline constexpr std::size_t kLargeAnswer = 64 << 10;

// What all answers of a member hold together, from the first byte that is collected until the last has left.
// Thread-safe.
class AnswerMemory {
 public:
  // Full at `bytes`; the step that reaches them is the last one.
  explicit AnswerMemory(std::size_t bytes) : bytes_(bytes) {}

  [[nodiscard]] std::size_t capacity() const { return bytes_; }
  [[nodiscard]] std::size_t held() const { return held_.load(std::memory_order_relaxed); }
  [[nodiscard]] bool full() const { return held() >= bytes_; }

 private:
  friend class AnswerShare;

  const std::size_t bytes_;
  std::atomic<std::size_t> held_{0};
};

// The share of one answer. It grows while the answer is made and goes where the answer goes; what it has is
// given back at its end. One thread at a time. The memory must outlive it.
class AnswerShare {
 public:
  AnswerShare() = default;  // Of no memory: everything is granted, nothing is counted.
  explicit AnswerShare(AnswerMemory& memory) : memory_(&memory) {}
  ~AnswerShare() { Set(0); }

  AnswerShare(AnswerShare&& other) noexcept
      : memory_(other.memory_), bytes_(std::exchange(other.bytes_, 0)) {}
  AnswerShare& operator=(AnswerShare&& other) noexcept {
    if (this == &other) return *this;
    Set(0);
    memory_ = other.memory_;
    bytes_ = std::exchange(other.bytes_, 0);
    return *this;
  }

  // False, and nothing has changed, if that makes a large answer and the memory is full.
  [[nodiscard]] bool MaybeGrow(std::size_t bytes) {
    if (memory_ == nullptr) return true;
    if (bytes_ + bytes >= kLargeAnswer && memory_->full()) return false;
    Set(bytes_ + bytes);
    return true;
  }
  void Shrink(std::size_t bytes) {
    if (memory_ == nullptr) return;
    CAIRN_ASSERT(bytes <= bytes_, "{} of {} bytes given back", bytes, bytes_);
    Set(bytes_ - bytes);
  }
  // What `other` has as well. REQUIRES: that is nothing, or of the same memory.
  void TakeOver(AnswerShare& other) {
    CAIRN_ASSERT(other.bytes_ == 0 || other.memory_ == memory_, "a share of another memory");
    bytes_ += std::exchange(other.bytes_, 0);
  }
  // So many, whatever is held already: for what is there and cannot be refused.
  void Set(std::size_t bytes) {
    if (memory_ == nullptr) return;
    memory_->held_.fetch_add(bytes - bytes_, std::memory_order_relaxed);  // Modulo 2^64: it may be less.
    bytes_ = bytes;
  }

  [[nodiscard]] std::size_t bytes() const { return bytes_; }

 private:
  AnswerMemory* memory_ = nullptr;
  std::size_t bytes_ = 0;  // Invariant: 0 without a memory; else in held_.
};

}  // namespace cairn::kv
