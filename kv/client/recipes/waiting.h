#pragma once

#include <chrono>
#include <stop_token>
#include <string>

#include "kv/client/wait.h"

namespace cairn::kv::client::recipes {

// How long a background thread pauses after an error.
inline constexpr std::chrono::milliseconds kRetryPause{100};

// Returns early, with false, if a stop is requested.
bool SleepFor(std::chrono::nanoseconds time, const std::stop_token& stop);

// Waits for an event on a key that is `relevant`, for a compaction, or for `limit`, which bounds the delay
// that a frozen member causes. True: read again. False: `wait` had already timed out.
absl::StatusOr<bool> WaitForChange(
    Client& client, WatchOptions watch, const Wait& wait, std::chrono::milliseconds limit,
    absl::FunctionRef<bool(const std::string& key)> relevant = [](const std::string&) { return true; });

}  // namespace cairn::kv::client::recipes
