#pragma once

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "raft/replica/ports.h"

namespace cairn::raft {

// Holds received snapshots until the core accepts or rejects them. Not thread-safe; owned by Replica.
class ReceivedSnapshots {
 public:
  void Add(std::unique_ptr<SnapshotSink> sink) { sinks_.push_back(std::move(sink)); }

  // Removes and returns the snapshot with `meta`; null if there is none.
  [[nodiscard]] std::unique_ptr<SnapshotSink> Take(const SnapshotMeta& meta) {
    const auto found =
        std::ranges::find_if(sinks_, [&](const auto& received) { return received->meta() == meta; });
    if (found == sinks_.end()) return nullptr;
    std::unique_ptr<SnapshotSink> sink = std::move(*found);
    sinks_.erase(found);
    return sink;
  }

  // Call after processing the core's output: the remaining snapshots were rejected.
  [[nodiscard]] std::vector<std::unique_ptr<SnapshotSink>> TakeRejected() {
    return std::exchange(sinks_, {});
  }

 private:
  std::vector<std::unique_ptr<SnapshotSink>> sinks_;
};

}  // namespace cairn::raft
