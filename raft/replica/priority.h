#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace cairn::raft {

// A command's admission priority (docs/internals/api.md). Under overload, ordinary commands queue or are
// rejected. Urgent commands overtake them, and wait where ordinary ones are rejected. The log has no
// priorities.
enum class Priority : std::uint8_t { kOrdinary, kUrgent };

// Classifies a command; supplied by the state machine. Must be thread-safe and accept arbitrary bytes.
using PriorityOf = Priority (*)(std::string_view command);

constexpr Priority AllOrdinary(std::string_view /*command*/) { return Priority::kOrdinary; }

// The queue limit for `priority`, given the limit for ordinary commands.
constexpr std::size_t BoundFor(Priority priority, std::size_t bound) {
  return priority == Priority::kUrgent ? bound + bound / 4 : bound;
}

}  // namespace cairn::raft
