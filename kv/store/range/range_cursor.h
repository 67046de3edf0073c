#pragma once

#include <absl/status/statusor.h>

#include <atomic>
#include <cstddef>
#include <functional>
#include <memory>

#include "kv/store/generation.h"
#include "kv/store/reader.h"

namespace cairn::kv {

// The memory budget shared by all sorting streamed reads. Thread-safe.
class SortMemory {
 public:
  explicit SortMemory(std::size_t bytes) : left_(bytes) {}

  bool TryReserve(std::size_t bytes);
  void Release(std::size_t bytes) { left_.fetch_add(bytes, std::memory_order_relaxed); }

 private:
  std::atomic<std::size_t> left_;
};

// Implements Reader::OpenRange(). `generation` returns the current generation for each new view.
absl::StatusOr<std::unique_ptr<RangeCursor>> OpenRangeCursor(
    std::function<std::shared_ptr<Generation>()> generation, std::shared_ptr<SortMemory> memory,
    const etcdserverpb::RangeRequest& request, const StreamLimits& limits);

}  // namespace cairn::kv
