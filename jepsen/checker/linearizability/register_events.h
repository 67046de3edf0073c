#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "jepsen/checker/linearizability/register_calls.h"

namespace cairn::jepsen {

// The begin or the end of a call.
struct RegisterEvent {
  enum class Kind : std::uint8_t {
    kBegin,
    kEnd,
    kExpire,  // It never ended, but from here on nobody can tell whether it took effect.
  };

  Kind kind = Kind::kBegin;
  std::uint32_t call = 0;
  std::uint32_t begun = 0;  // Of an end: the number of its begin.
  std::uint32_t ends = 0;   // Of a begin: the number of its end, or the greatest number.
};

// In the order of time; what happens at the same time overlaps. Calls that make no difference are left out.
std::vector<RegisterEvent> EventsOf(const std::vector<RegisterCall>& calls);

// How many calls are under way at the same time, at most.
std::size_t MostPending(const std::vector<RegisterEvent>& events);

}  // namespace cairn::jepsen
