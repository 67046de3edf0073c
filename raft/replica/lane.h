#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace cairn::raft {

// Under too much load ordinary commands wait in line or are refused. Urgent ones pass those that wait, and
// wait themselves where the others are refused (ADR 16). In the log all are alike.
enum class Lane : std::uint8_t { kOrdinary, kUrgent };

// Which lane a command takes: only the state machine can tell. Any thread, any bytes.
using LaneOf = Lane (*)(std::string_view command);

constexpr Lane AllOrdinary(std::string_view /*command*/) { return Lane::kOrdinary; }

// How full a queue may get with commands of `lane`, if ordinary ones may fill it up to `bound`.
constexpr std::size_t BoundFor(Lane lane, std::size_t bound) {
  return lane == Lane::kUrgent ? bound + bound / 4 : bound;
}

}  // namespace cairn::raft
