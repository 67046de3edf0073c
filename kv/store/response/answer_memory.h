#pragma once

#include <absl/status/status.h>

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <utility>

#include "kv/model/message_writer.h"
#include "kv/store/response/spill_files.h"
#include "raft/base/assert.h"

namespace cairn::kv {

// From this size on a response is large: it goes to a temporary file when the memory is full. Below it, the
// number of requests bounds the sum.
inline constexpr std::size_t kLargeAnswer = 64 << 10;

// gRPC's limit for a message, less space for the header.
inline constexpr std::size_t kMaxAnswerBytes = (std::size_t{2} << 30) - 128;

// What all responses of a member hold together, from the first byte that is collected until the last has
// left. Thread-safe.
class AnswerMemory {
 public:
  // Full at `bytes`. Each response that is being built may exceed that by kSpillBytes.
  explicit AnswerMemory(std::size_t bytes, std::uint64_t file_bytes = SpillFiles::kDefaultMaxBytes)
      : bytes_(bytes), files_(file_bytes) {}

  [[nodiscard]] SpillFiles& files() { return files_; }
  // Whether a large response can be begun, in memory or in a file.
  [[nodiscard]] bool HasRoom() { return !full() || files_.HasRoom(); }

  [[nodiscard]] std::size_t capacity() const { return bytes_; }
  [[nodiscard]] std::size_t held() const { return held_.load(std::memory_order_relaxed); }
  [[nodiscard]] bool full() const { return held() >= bytes_; }

 private:
  friend class AnswerShare;

  const std::size_t bytes_;
  std::atomic<std::size_t> held_{0};
  SpillFiles files_;
};

// The share of one answer. It grows while the answer is made and goes where the answer goes; what it has is
// given back at its end. One thread at a time. The memory must outlive it.
class AnswerShare {
 public:
  AnswerShare() = default;  // Of no memory: everything is granted, nothing is counted.
  explicit AnswerShare(AnswerMemory& memory) : memory_(&memory) {}
  ~AnswerShare() { Set(0); }

  AnswerShare(AnswerShare&& other) noexcept
      : memory_(other.memory_),
        bytes_(std::exchange(other.bytes_, 0)),
        spilling_(other.spilling_),
        failure_(other.failure_) {}
  AnswerShare& operator=(AnswerShare&& other) noexcept {
    if (this == &other) return *this;
    Set(0);
    memory_ = other.memory_;
    bytes_ = std::exchange(other.bytes_, 0);
    spilling_ = other.spilling_;
    failure_ = other.failure_;
    return *this;
  }

  // An empty share of the same memory.
  [[nodiscard]] AnswerShare Another() const { return counted() ? AnswerShare(*memory_) : AnswerShare(); }
  [[nodiscard]] bool counted() const { return memory_ != nullptr; }

  // Counts `bytes` that were appended to `out`, a response or a part of it. Once the memory is full, `out`
  // moves to files. If they have no space either, it is dropped, and failure() says why.
  void Add(MessageWriter& out, std::size_t bytes) {
    if (memory_ == nullptr) return;
    if (!failure_.ok()) return out.Drop();
    Set(bytes_ + bytes);
    if (out.memory_bytes() >= kSpillBytes && (spilling_ || memory_->full())) Spill(out);
  }
  // Counts a complete response in place of whatever was counted, and moves it to a file if it is large and
  // the memory is full. Returns failure().
  absl::Status Settle(EncodedMessage& message);
  // The response cannot be completed for lack of space.
  void Fail(absl::Status status);
  [[nodiscard]] const absl::Status& failure() const { return failure_; }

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
    if (memory_ == nullptr || bytes == bytes_) return;
    memory_->held_.fetch_add(bytes - bytes_, std::memory_order_relaxed);  // Modulo 2^64: it may be less.
    bytes_ = bytes;
  }

  [[nodiscard]] std::size_t bytes() const { return bytes_; }

 private:
  void Spill(MessageWriter& out);

  AnswerMemory* memory_ = nullptr;
  std::size_t bytes_ = 0;  // Invariant: 0 without a memory; else in held_.
  bool spilling_ = false;  // The rest goes to files too, and leaves the memory to smaller responses.
  absl::Status failure_;
};

}  // namespace cairn::kv
