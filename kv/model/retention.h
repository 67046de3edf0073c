#pragma once

#include <chrono>
#include <cstdint>
#include <variant>

namespace cairn::kv {

// Retention policies for automatic compaction.
struct KeepAll {
  friend bool operator==(const KeepAll&, const KeepAll&) = default;
};
struct KeepFor {
  std::chrono::milliseconds period;  // Positive. Up to min(period, 1 hour) more may be kept.

  friend bool operator==(const KeepFor&, const KeepFor&) = default;
};
struct KeepRevisions {
  std::int64_t count;  // Positive. Up to five minutes of further revisions may be kept.

  friend bool operator==(const KeepRevisions&, const KeepRevisions&) = default;
};
using Retention = std::variant<KeepAll, KeepFor, KeepRevisions>;

}  // namespace cairn::kv
