#pragma once

#include <absl/status/statusor.h>

#include <atomic>
#include <cstddef>
#include <functional>
#include <memory>

#include "kv/store/generation.h"
#include "kv/store/reader.h"

namespace cairn::kv {

// What all streamed reads that sort may remember together. Thread-safe.
class SortMemory {
 public:
  explicit SortMemory(std::size_t bytes) : left_(bytes) {}

  // False if there is not so much left.
  bool MaybeTake(std::size_t bytes);
  void GiveBack(std::size_t bytes) { left_.fetch_add(bytes, std::memory_order_relaxed); }

 private:
  std::atomic<std::size_t> left_;
};

// Reader::OpenRange(). `generation` gives the current one, whenever the cursor takes a view.
absl::StatusOr<std::unique_ptr<RangeCursor>> OpenRangeCursor(
    std::function<std::shared_ptr<Generation>()> generation, std::shared_ptr<SortMemory> memory,
    const etcdserverpb::RangeRequest& request, const StreamLimits& limits);

}  // namespace cairn::kv
