#pragma once

#include <absl/functional/function_ref.h>

#include <atomic>
#include <chrono>

namespace cairn::jepsen {

// Set by SIGINT and SIGTERM, or when the time is up: everything ends at its next step.
extern std::atomic<bool> interrupted;

// Installs the handlers of those two signals.
void InterruptOnSignals();

// Sleeps, but not beyond an interruption; false if there was one.
bool Pause(std::chrono::milliseconds time);

// Polls every few milliseconds; false after the timeout or an interruption.
bool PollUntil(std::chrono::milliseconds timeout, absl::FunctionRef<bool()> condition);

}  // namespace cairn::jepsen
