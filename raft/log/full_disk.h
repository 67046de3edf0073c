#pragma once

#include <chrono>
#include <functional>
#include <string>

#include "raft/base/space_need.h"

// The Remedy of a member: its calls draw on the ReserveFile, and the vital ones then wait
// (docs/internals/space.md). Thread-safe.
namespace cairn::files {

// Sets the remedy. A waiting thread calls `report` at first, and then every half minute.
void WaitForSpace(std::function<void(const std::string& call)> report);
// Vital calls fail from `deadline` on, so that the member can stop. Call again with max() before a new start.
void StopWaitingAt(std::chrono::steady_clock::time_point deadline);
// Describes a call that waits, with its file, its error and what is free. Empty if none does.
std::string WaitingCall();

}  // namespace cairn::files
