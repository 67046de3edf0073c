#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "jepsen/history/key_history.h"
#include "jepsen/model/step.h"

namespace cairn::jepsen {

// An operation on one register, for a search.
struct RegisterCall {
  Nanoseconds start = 0;
  Nanoseconds end = KeyOperation::kNever;  // It takes effect before, if at all.
  Step step = {};
  bool must = true;             // It took effect. If not: it may have.
  std::uint32_t operation = 0;  // Whatever the caller knows it by.
};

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
