#pragma once

#include <absl/status/statusor.h>

#include <algorithm>
#include <utility>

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

// The revisions that may have been current at a time. Empty if `first` is above `last`.
struct RevisionCandidates {
  Revision first;
  Revision last;

  [[nodiscard]] bool is_unique() const { return first == last; }
  [[nodiscard]] bool Contains(Revision revision) const { return first <= revision && revision <= last; }
  [[nodiscard]] RevisionCandidates Within(const RevisionCandidates& other) const {
    return {.first = std::max(first, other.first), .last = std::min(last, other.last)};
  }
};

// The rule from a time to a revision, for a cluster and for its archive: the last revision stamped at or
// before the time, provided that the next is stamped after it. A stamp does not count if a later revision has
// an earlier one, because StampClock has then withdrawn it.
class TimeSearch {
 public:
  explicit TimeSearch(WallTime time) : time_(time) {}

  // The order of the calls matters only for withdrawn stamps, which must come in the order of revisions.
  void Add(Revision first, Revision last, WallTime stamp) {
    if (stamp == kUnknownTime || last <= before_) return;
    if (stamp <= time_) {
      before_ = last;
      if (after_.second <= last) after_ = kNone;
    } else {
      after_ = std::min(after_, std::pair(stamp, first));
    }
  }

  // The candidates start at 0 if no stamp is early enough.
  [[nodiscard]] RevisionCandidates Candidates(Revision newest) const {
    return {.first = before_, .last = after_ != kNone ? Previous(after_.second) : newest};
  }

 private:
  static constexpr std::pair kNone{WallTime{INT64_MAX}, Revision{INT64_MAX}};

  WallTime time_;
  Revision before_{0};
  std::pair<WallTime, Revision> after_ = kNone;  // The earliest stamp after the time.
};

}  // namespace cairn::kv
