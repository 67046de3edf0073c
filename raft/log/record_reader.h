#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <memory>
#include <string>
#include <variant>
#include <vector>

#include "raft/core/entry.h"
#include "raft/log/format.h"

namespace cairn::raft {

struct Truncation {
  EntryId keep;  // The new last entry.
};
using Record = std::variant<Entry, HardState, Truncation>;

// The file offset and cause of a batch's failed validation.
struct BatchDamage {
  std::uint64_t offset = 0;
  std::string what;
};

// Decodes the batch whose frame is at `offset`, and verifies headers, payloads, padding, record count and
// order. `segment` holds the file from its first byte; the payloads point into it and keep it alive.
std::variant<std::vector<Record>, BatchDamage> ReadBatch(const std::shared_ptr<const std::string>& segment,
                                                         std::uint64_t offset, const FrameHeader& header);

}  // namespace cairn::raft
