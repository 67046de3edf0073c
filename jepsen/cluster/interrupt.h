#pragma once

#include <absl/functional/function_ref.h>

#include <atomic>
#include <chrono>

namespace cairn::jepsen {

// Process-wide cancellation flag, set by SIGINT, SIGTERM or a time limit. Long-running loops poll it.
extern std::atomic<bool> interrupted;

// Installs the handlers of those two signals.
void InterruptOnSignals();

// Sleeps. Returns false early if interrupted.
bool Pause(std::chrono::milliseconds time);

// Polls every few milliseconds; false after the timeout or an interruption.
bool PollUntil(std::chrono::milliseconds timeout, absl::FunctionRef<bool()> condition);

}  // namespace cairn::jepsen
