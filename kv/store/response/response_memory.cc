#include "kv/store/response/response_memory.h"

#include <algorithm>

namespace cairn::kv {

void ResponseReservation::Spill(MessageWriter& out) {
  const std::size_t moved = out.memory_bytes();
  absl::Status status =
      out.Relocate([this](EncodedMessage& pieces) { return memory_->files_.Spill(pieces); });
  spilling_ = status.ok();
  if (status.ok()) return Shrink(std::min(moved, bytes_));  // Nested field prefixes were not counted.
  if (!memory_->full()) return;
  out.Drop();
  Fail(std::move(status));
}

absl::Status ResponseReservation::Finalize(EncodedMessage& message) {
  if (memory_ == nullptr || !failure_.ok()) return failure_;
  Set(MemoryBytesOf(message));
  if (bytes_ < kLargeResponse || !memory_->full()) return absl::OkStatus();
  failure_ = memory_->files_.Spill(message);
  Set(0);
  return failure_;
}

void ResponseReservation::Fail(absl::Status status) {
  failure_ = std::move(status);
  Set(0);
}

}  // namespace cairn::kv
