#pragma once

#include <optional>

#include "kv/feature/recovery/archive/format.h"
#include "kv/store/stamps/resolve_time.h"

namespace cairn::kv::recovery::archive {

struct ClockState {
  std::optional<bool> stepped;  // Unknown for the first reading of a leader.
  bool disputed = false;        // No majority of the members' clocks agrees.
};

// Adds a reading of the leader's clock to the manifest's periods, before its end moves there.
void AddClockReading(pb::Manifest& manifest, const pb::Position& reading, ClockState clock);

// Drops periods that end before the log index. The last long one stays, as it may contradict those after it.
void ExpireClockPeriods(pb::Manifest& manifest, std::uint64_t index);

// What a history's clock periods say about one time. The longest period that contains the time is the
// reference. If it is credible, it overrules shorter periods that do not contain it, so a clock that was
// briefly wrong does not put the whole archive in doubt. The manifest must outlive this. Immutable.
class ClockPeriods {
 public:
  ClockPeriods(const pb::Manifest& manifest, WallTime time, WallTime now);

  [[nodiscard]] const pb::ClockPeriod* reference() const { return reference_; }  // May be null.

  // Returns `reading`, which was taken near `at`; or, if the period of `at` is overruled, the earliest or the
  // latest possible time.
  [[nodiscard]] std::int64_t Corrected(const pb::Position& at, std::int64_t reading) const;

  // The revisions that all periods allow.
  [[nodiscard]] RevisionCandidates Candidates() const;

  // If only disputed periods can have the time, or it is between periods and a clock next to it is in doubt,
  // the revisions of those periods.
  [[nodiscard]] std::optional<RevisionCandidates> Doubt() const;

 private:
  [[nodiscard]] std::optional<RevisionCandidates> Dispute() const;
  [[nodiscard]] bool HasTime(const pb::ClockPeriod& period) const;
  [[nodiscard]] bool IsOverruled(const pb::ClockPeriod& period) const;

  const google::protobuf::RepeatedPtrField<pb::ClockPeriod>& periods_;
  const std::int64_t time_;
  const std::int64_t now_;
  const pb::ClockPeriod* reference_ = nullptr;
  bool credible_ = false;  // The reference lasted a minute, or ends the history and agrees with this clock.
};

}  // namespace cairn::kv::recovery::archive
