#pragma once

#include <absl/status/status.h>

#include <cstddef>

#include "kv/store/ordered_kv.h"
#include "raft/base/status.h"

namespace cairn::kv {

// The batch size of background work. RocksDB serializes writes, so each such batch blocks the applier for a
// few hundred microseconds.
inline constexpr std::size_t kBackgroundWriteBytes = 8 << 10;

// Writes and clears `batch` if it is full. Call only at points where a crash is safe.
inline absl::Status WriteIfLarge(OrderedKv& kv, WriteBatch& batch) {
  if (batch.bytes() < kBackgroundWriteBytes) return absl::OkStatus();
  CAIRN_RETURN_IF_ERROR(kv.Write(batch));
  batch.Clear();
  return absl::OkStatus();
}

}  // namespace cairn::kv
