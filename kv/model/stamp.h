#pragma once

#include <absl/status/statusor.h>

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>
#include <variant>

#include "kv/model/revision.h"

namespace cairn::kv {

// Milliseconds since the Unix epoch.
using WallTime = Strong<struct WallTimeTag, std::int64_t>;
inline constexpr WallTime kUnknownTime{0};
inline constexpr WallTime kMaxWallTime{253'402'300'799'999};  // The end of the year 9999.

// When and by whom a revision was written. The default is a revision of which nothing is known.
struct Stamp {
  WallTime time = kUnknownTime;
  std::string user = {};  // Empty without authentication.
  bool lease_expiry = false;

  friend bool operator==(const Stamp&, const Stamp&) = default;
};

// The revisions from `first` to `last`, inclusive, which share a stamp.
struct StampRun {
  Revision first;
  Revision last;
  Stamp stamp;

  friend bool operator==(const StampRun&, const StampRun&) = default;
};

using WallClock = WallTime (*)();
inline WallTime NoWallClock() { return kUnknownTime; }
// Reads the system clock. Not for the state machine.
WallTime WallTimeNow();

// RFC 3339 in UTC with milliseconds, or "unknown".
std::string FormatWallTime(WallTime time);

// A point in the history: a revision, a time, or a duration before now. A time stands for the last revision
// written at or before it.
using Moment = std::variant<Revision, WallTime, std::chrono::milliseconds>;

// Parses "1234", "2026-03-01T14:05:00Z", "1h30m", "2d" or "now". InvalidArgument names the cause.
absl::StatusOr<Moment> ParseMoment(std::string_view text);
// Whether `text` is a date or a time that ParseMoment() rejects for lack of a zone.
[[nodiscard]] bool LacksTimeZone(std::string_view text);

// REQUIRES: `moment` is not a revision.
WallTime TimeOfMoment(const Moment& moment, WallTime now);

}  // namespace cairn::kv
