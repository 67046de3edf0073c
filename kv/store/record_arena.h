#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>

#include "raft/base/payload.h"

namespace cairn::kv {

// Memory for the records of events. Small records share blocks: they are written and released in revision
// order, and one allocation each would miss the CPU cache at both ends. Not thread-safe.
class RecordArena {
 public:
  // Responses copy records this small, so a slow client keeps no block alive.
  static constexpr std::size_t kSharedBelow = 1024;

  // The result may outlive the arena. REQUIRES: record.size() < kSharedBelow.
  Payload Copy(std::string_view record, std::uint64_t checksum) {
    if (used_ + record.size() >= kBlockBytes) {
      block_ = std::make_shared_for_overwrite<char[]>(kBlockBytes);
      used_ = 0;
    }
    char* const to = block_.get() + used_;
    used_ += record.copy(to, record.size());
    return Payload::FromParts(block_, {to, record.size()}, checksum);
  }

 private:
  static constexpr std::size_t kBlockBytes = (16 << 10) - 64;  // With its reference count, one size class.

  std::shared_ptr<char[]> block_;
  std::size_t used_ = kBlockBytes;
};

}  // namespace cairn::kv
