#pragma once

#include <absl/status/statusor.h>

#include <chrono>
#include <string_view>
#include <variant>

#include "kv/model/stamp.h"

namespace cairn::kv {

// A point in the history: a revision, a time, or a duration before now. A time stands for the last revision
// written at or before it.
using Moment = std::variant<Revision, WallTime, std::chrono::milliseconds>;

// Parses "1234", "2026-03-01T14:05:00Z", "1h30m", "2d" or "now". InvalidArgument names the cause.
absl::StatusOr<Moment> ParseMoment(std::string_view text);

// REQUIRES: `moment` is not a revision.
WallTime TimeOfMoment(const Moment& moment, WallTime now);

}  // namespace cairn::kv
