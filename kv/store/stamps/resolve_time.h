#pragma once

#include <absl/status/statusor.h>

#include "kv/model/stamp.h"
#include "kv/store/reader.h"

namespace cairn::kv {

// Starts the error for a time before the first write.
inline constexpr std::string_view kClusterWasEmpty = "the cluster was empty";

// Returns the revision that was current at `moment`. OutOfRange names the cause and the span that is kept. A
// time next to a revision without a known time is an error, never an estimate.
absl::StatusOr<Revision> ResolveMoment(Reader& reader, const Moment& moment, WallTime now);

// Returns the last revision whose known time is at least `age` before `now`, or 0 if none is kept.
absl::StatusOr<Revision> LastRevisionOlderThan(Reader& reader, std::chrono::milliseconds age, WallTime now);

}  // namespace cairn::kv
