#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "jepsen/history/key_history.h"
#include "jepsen/model/register.h"

namespace cairn::jepsen {

// An operation on one register, as input to the search.
struct RegisterCall {
  Nanoseconds start = 0;
  Nanoseconds end = KeyOperation::kNever;  // The call takes effect before this, if at all.
  RegisterStep step = {};
  bool required = true;         // False if the call may not have taken effect.
  std::uint32_t operation = 0;  // Caller-defined ID.
};

// The invocation or completion of a call.
struct RegisterEvent {
  enum class Kind : std::uint8_t {
    kInvoke,
    kComplete,
    kExpire,  // The call never completed, but no later operation can observe it.
  };

  Kind kind = Kind::kInvoke;
  std::uint32_t call = 0;
  std::uint32_t begun = 0;  // For a completion: the index of its invocation.
  std::uint32_t ends = 0;   // For an invocation: the index of its completion, or the maximum.
};

// The events in time order. Simultaneous calls overlap. Unobservable calls are dropped.
std::vector<RegisterEvent> EventsOf(const std::vector<RegisterCall>& calls);

// The maximum number of calls in flight.
std::size_t MaxPending(const std::vector<RegisterEvent>& events);

}  // namespace cairn::jepsen
