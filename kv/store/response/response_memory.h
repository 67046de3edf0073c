#pragma once

#include <absl/status/status.h>

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>

#include "kv/model/message_writer.h"
#include "kv/store/response/spill_files.h"
#include "raft/base/assert.h"

namespace cairn::kv {

// Responses of at least this size spill to a file when memory is full. The limit on concurrent requests
// bounds the total of smaller ones.
inline constexpr std::size_t kLargeResponse = 64 << 10;

// gRPC's limit for a message, less space for the header.
inline constexpr std::size_t kMaxResponseBytes = (std::size_t{2} << 30) - 128;

// The memory budget for all of a member's responses, from being built until they are sent. Thread-safe.
class ResponseMemory {
 public:
  // Full at `bytes`. Each response that is being built may exceed that by kSpillBytes.
  explicit ResponseMemory(std::size_t bytes, std::uint64_t file_bytes = SpillFiles::kDefaultMaxBytes)
      : bytes_(bytes), files_(file_bytes) {}

  [[nodiscard]] SpillFiles& files() { return files_; }
  // Whether a large response can be started, in memory or in a file.
  [[nodiscard]] bool HasSpace() { return !full() || files_.HasSpace(); }

  [[nodiscard]] std::size_t capacity() const { return bytes_; }
  [[nodiscard]] std::size_t held() const { return held_.load(std::memory_order_relaxed); }
  [[nodiscard]] bool full() const { return held() >= bytes_; }

 private:
  friend class ResponseReservation;

  const std::size_t bytes_;
  std::atomic<std::size_t> held_{0};
  SpillFiles files_;
};

// One response's part of a ResponseMemory, which must outlive it. It grows with the response, moves with it
// and is released on destruction. Not thread-safe.
class ResponseReservation {
 public:
  ResponseReservation() = default;  // Unlimited and not counted.
  explicit ResponseReservation(ResponseMemory& memory) : memory_(&memory) {}
  ~ResponseReservation() { Set(0); }

  ResponseReservation(ResponseReservation&& other) noexcept
      : memory_(other.memory_),
        bytes_(std::exchange(other.bytes_, 0)),
        spilling_(other.spilling_),
        failure_(other.failure_) {}
  ResponseReservation& operator=(ResponseReservation&& other) noexcept {
    if (this == &other) return *this;
    Set(0);
    memory_ = other.memory_;
    bytes_ = std::exchange(other.bytes_, 0);
    spilling_ = other.spilling_;
    failure_ = other.failure_;
    return *this;
  }

  // An empty reservation in the same ResponseMemory.
  [[nodiscard]] ResponseReservation NewSibling() const {
    return counted() ? ResponseReservation(*memory_) : ResponseReservation();
  }
  [[nodiscard]] bool counted() const { return memory_ != nullptr; }

  // Counts `bytes` appended to `out`, which may be part of a response. If memory is full, `out` spills to
  // files; if they are full too, it is dropped and failure() is set.
  void Add(MessageWriter& out, std::size_t bytes) {
    if (memory_ == nullptr) return;
    if (!failure_.ok()) return out.Drop();
    Set(bytes_ + bytes);
    if (out.memory_bytes() >= kSpillBytes && (spilling_ || memory_->full())) Spill(out);
  }
  // Sets the reservation to the size of the complete response, and spills it if it is large and memory is
  // full. Returns failure().
  absl::Status Finalize(EncodedMessage& message);
  // Records that there is no space to complete the response.
  void Fail(absl::Status status);
  [[nodiscard]] const absl::Status& failure() const { return failure_; }

  // Returns false, without effect, if the response would be large and memory is full.
  [[nodiscard]] bool TryGrow(std::size_t bytes) {
    if (memory_ == nullptr) return true;
    if (bytes_ + bytes >= kLargeResponse && memory_->full()) return false;
    Set(bytes_ + bytes);
    return true;
  }
  void Shrink(std::size_t bytes) {
    if (memory_ == nullptr) return;
    CAIRN_ASSERT(bytes <= bytes_, "{} of {} bytes released", bytes, bytes_);
    Set(bytes_ - bytes);
  }
  // Takes over the bytes of `other`. REQUIRES: it is empty or in the same ResponseMemory.
  void MergeFrom(ResponseReservation& other) {
    CAIRN_ASSERT(other.bytes_ == 0 || other.memory_ == memory_, "the reservation belongs to another budget");
    bytes_ += std::exchange(other.bytes_, 0);
  }
  // Sets the size regardless of the budget, for data that already exists.
  void Set(std::size_t bytes) {
    if (memory_ == nullptr || bytes == bytes_) return;
    memory_->held_.fetch_add(bytes - bytes_, std::memory_order_relaxed);  // Wraps around when shrinking.
    bytes_ = bytes;
  }

  [[nodiscard]] std::size_t bytes() const { return bytes_; }

 private:
  void Spill(MessageWriter& out);

  ResponseMemory* memory_ = nullptr;
  std::size_t bytes_ = 0;  // Invariant: included in `memory_->held_`, or 0 if not counted.
  bool spilling_ = false;  // The rest spills too, leaving the memory to smaller responses.
  absl::Status failure_;
};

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
