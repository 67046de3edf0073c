#include "kv/feature/recovery/archive/find_target.h"

#include <absl/status/statusor.h>
#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <optional>
#include <ranges>

#include "kv/feature/recovery/archive/clock_periods.h"
#include "kv/feature/recovery/archive/lost_manifests.h"
#include "kv/feature/recovery/archive/segment_reader.h"
#include "kv/feature/recovery/archive/target.h"
#include "kv/store/stamps/stamp_clock.h"
#include "raft/base/assert.h"

namespace cairn::kv::recovery::archive {
namespace {

// Without a clock period, only later segments show that a clock was ahead.
constexpr int kLookaheadSegments = 1000;

// The last state seen before a time, and the first seen after it.
struct SeenBounds {
  RevisionCandidates revisions{.first = Revision{0}, .last = Revision{INT64_MAX}};
  std::uint64_t first_index = 0;
  std::uint64_t last_index = UINT64_MAX;

  void Before(const pb::Position& at) {
    revisions.first = std::max(revisions.first, Revision{at.revision()});
    first_index = std::max(first_index, at.index());
  }
  void After(const pb::Position& at) {
    revisions.last = std::min(revisions.last, Revision{at.revision()});
    last_index = std::min(last_index, at.index());
  }
};

// Collects, in the order of the history, what is known about one time.
class TimeEvidence {
 public:
  TimeEvidence(const ClockPeriods& periods, WallTime time)
      : periods_(periods), time_(time.value()), stamps_(time), confirmed_stamps_(time) {
    if (const pb::ClockPeriod* period = periods.reference()) {
      certain_.Before(period->first());
      certain_.After(period->last());
    }
  }

  void AddBase(const pb::Base& base) {
    const pb::Position& at = base.position();
    const Revision revision{at.revision()};
    stamps_.Add(revision, revision, WallTime{base.revision_time()});
    if (periods_.Corrected(base.listed(), at.time()) <= time_) AddEarlierState(at);
  }

  // `at` has all that was acknowledged by its time.
  void AddPosition(const pb::Position& at) {
    const std::int64_t time = periods_.Corrected(at, at.time());
    newest_ = std::max(newest_, Revision{at.revision()});
    previous_time_ = at.time();
    if (time < time_ - kClockToleranceMs) certain_.Before(at);
    if (time > time_ + kClockToleranceMs) certain_.After(at);
    if (time < time_ && by_leader_.last_index != UINT64_MAX) leader_went_back_ = true;
    if (time < time_) return;
    by_leader_.After(at);
    NoteLater();
  }

  void AddSegment(const pb::Segment& segment) {
    if (segment.has_start()) AddPosition(segment.start());
    for (const pb::Record& record : segment.records())
      IsRow(record) ? AddRow(record, segment) : AddChange(record, segment);
    if (!segment.has_end()) return;
    in_row_copy_ = false;
    if (periods_.Corrected(segment.end(), segment.observed()) <= time_) AddEarlierState(segment.end());
    AddPosition(segment.end());
    rows_.erase(rows_.begin(), rows_.lower_bound(certain_.revisions.first.value()));
  }

  // Changes are unknown from here on. `cause` is OK for a recorded gap.
  void AddGap(const absl::Status& cause) {
    in_row_copy_ = false;
    if (!passed_ && !gap_) gap_ = cause;
  }

  // Whether the changes from before the time until after it were seen. DataLoss if they are lost.
  [[nodiscard]] absl::StatusOr<bool> IsCovered() const {
    if (reached_ && !passed_ && gap_ && !gap_->ok()) {
      return absl::DataLossError(fmt::format("{}; the last revision known to precede {} is {}",
                                             MessageOf(*gap_), FormatWallTime(WallTime{time_}),
                                             by_leader_.revisions.first));
    }
    return reached_ && passed_;
  }

  [[nodiscard]] absl::StatusOr<Revision> FindRevision() const {
    const RevisionCandidates stamped = stamps_.Candidates(newest_);
    RevisionCandidates found = confirmed_stamps_.Candidates(newest_);
    if (!found.is_unique() && !leader_went_back_) found = found.Within(by_leader_.revisions);
    const RevisionCandidates allowed = certain_.revisions.Within(periods_.Candidates()).Within(stamped);
    const std::optional<RevisionCandidates> doubt = periods_.Doubt();
    if (!doubt && found.is_unique() && allowed.Contains(found.first)) return found.first;
    const bool conflict = doubt || found.first >= found.last || allowed.first > allowed.last;
    const RevisionCandidates other = conflict ? doubt.value_or(allowed) : found;
    const auto [first, last] = std::minmax({found.first, found.last, other.first, other.last});
    const std::string hint =
        stamped.first < first || stamped.first < kFirstRevision
            ? ""
            : fmt::format(", of which {} is the last with an earlier time", stamped.first);
    return absl::FailedPreconditionError(fmt::format(
        "{} is ambiguous, because {}: it can mean revisions {} to {}{}; choose one with `cairnctl history`",
        FormatWallTime(WallTime{time_}),
        conflict ? "a clock was wrong" : "changes around it have no reliable time",
        std::max(first, kFirstRevision), last, hint));
  }

  // The last log entry before the time that may have changed rows after the revision.
  [[nodiscard]] absl::StatusOr<std::uint64_t> FindIndex(Revision revision) const {
    const auto found = rows_.find(revision.value());
    const RowBounds rows = found == rows_.end() ? RowBounds() : found->second;
    if (!rows.disputed && rows.last_before <= certain_.last_index &&
        std::max(rows.last_before, certain_.first_index) < rows.first_after)
      return rows.last_before;
    return absl::FailedPreconditionError(
        fmt::format("{} is ambiguous, because a clock was wrong when leases or users changed after revision "
                    "{}; give a revision",
                    FormatWallTime(WallTime{time_}), revision));
  }

 private:
  // The log indexes around the time, among those that follow one revision.
  struct RowBounds {
    std::uint64_t last_before = 0;
    std::uint64_t first_after = UINT64_MAX;
    bool disputed = false;
  };

  void NoteEarlier() {
    reached_ = true;
    passed_ = false;
    gap_.reset();
  }
  void NoteLater() { passed_ = !gap_; }

  void AddEarlierState(const pb::Position& at) {
    by_leader_.Before(at);
    std::uint64_t& last_before = rows_[at.revision()].last_before;
    last_before = std::max(last_before, at.index());
    NoteEarlier();
  }

  // Whether a record's time fits between the leader's readings around its upload.
  [[nodiscard]] bool IsConfirmed(const pb::Record& record, const pb::Segment& segment) const {
    return record.time() != 0 && record.time() >= previous_time_ - kClockToleranceMs &&
           record.time() <= segment.observed() + kClockToleranceMs;
  }

  void AddChange(const pb::Record& record, const pb::Segment& segment) {
    const Revision revision{record.revision()};
    newest_ = std::max(newest_, revision);
    stamps_.Add(revision, revision, WallTime{record.time()});
    if (!IsConfirmed(record, segment)) return;
    confirmed_stamps_.Add(revision, revision, WallTime{record.time()});
    record.time() <= time_ ? NoteEarlier() : NoteLater();
  }

  void AddRow(const pb::Record& record, const pb::Segment& segment) {
    // A copy of all rows has the time of its upload, not that of a change.
    if (record.row().empty()) in_row_copy_ = true;
    if (record.time() == 0 || in_row_copy_) return;
    RowBounds& rows = rows_[record.revision()];
    bool before = record.time() <= time_;
    const pb::ClockPeriod* period = periods_.reference();
    if (period != nullptr &&
        (record.index() <= period->first().index() || record.index() > period->last().index())) {
      before = record.index() <= period->first().index();
    } else if (!IsConfirmed(record, segment)) {
      before = segment.observed() <= time_;
      if (before != (previous_time_ <= time_)) rows.disputed = true;
    }
    if (before) {
      rows.last_before = std::max(rows.last_before, record.index());
    } else {
      rows.first_after = std::min(rows.first_after, record.index());
    }
  }

  const ClockPeriods& periods_;
  const std::int64_t time_;
  TimeSearch stamps_;
  TimeSearch confirmed_stamps_;
  SeenBounds by_leader_;
  SeenBounds certain_;                      // The same, even if the members' clocks differ by the tolerance.
  std::map<std::int64_t, RowBounds> rows_;  // By revision.
  Revision newest_{0};
  std::int64_t previous_time_ = 0;
  bool leader_went_back_ = false;  // Across the time, so its readings place no revision.
  bool in_row_copy_ = false;
  bool reached_ = false;  // Something precedes the time.
  bool passed_ = false;   // Something later follows that, without a gap.
  std::optional<absl::Status> gap_;
};

// Reads the part of a history that can have evidence about a time.
class TimeScan {
 public:
  TimeScan(ObjectStore& objects, const pb::Manifest& manifest, const ClockPeriods& periods, WallTime time,
           const Progress& progress)
      : manifest_(manifest),
        periods_(periods),
        time_(time.value()),
        progress_(progress),
        reader_(objects, manifest),
        evidence_(periods, time),
        start_(FirstSegment()),
        next_(start_) {}

  absl::StatusOr<TimeEvidence> Run() && {
    for (const pb::Span& span : manifest_.spans()) {
      if (span.end().segment() < start_) continue;
      next_ = std::max(next_, span.first_segment());
      for (const pb::Base& base : span.bases()) {
        CAIRN_RETURN_IF_ERROR(ReadUntil(base.position().segment()));
        if (!done_ && base.position().segment() >= start_) evidence_.AddBase(base);
      }
      CAIRN_RETURN_IF_ERROR(ReadUntil(span.end().segment()));
      if (done_) break;
      evidence_.AddPosition(span.end());
      evidence_.AddGap(absl::OkStatus());
    }
    return std::move(evidence_);
  }

 private:
  [[nodiscard]] std::uint64_t FirstSegment() const {
    std::uint64_t first = manifest_.spans(0).first_segment();
    for (const pb::Span& span : manifest_.spans()) {
      for (const pb::Base& base : span.bases()) {
        if (periods_.Corrected(base.listed(), base.listed().time()) > time_ - kClockToleranceMs) return first;
        first = base.position().segment();
      }
    }
    return first;
  }

  absl::Status ReadUntil(std::uint64_t end) {
    while (next_ < end && !done_) {
      CAIRN_RETURN_IF_ERROR(progress_("finding the moment", next_ - start_, end - start_));
      const absl::StatusOr<const pb::Segment*> segment = reader_.Read(next_);
      if (absl::IsDataLoss(segment.status())) {
        evidence_.AddGap(segment.status());
        next_ = reader_.Skip(next_, end);
        continue;
      }
      CAIRN_RETURN_IF_ERROR(segment.status());
      evidence_.AddSegment(**segment);
      if ((*segment)->has_end()) CountUpload((*segment)->end());
      ++next_;
    }
    return absl::OkStatus();
  }

  void CountUpload(const pb::Position& end) {
    later_uploads_ = periods_.Corrected(end, end.time()) > time_ + kClockToleranceMs ? later_uploads_ + 1 : 0;
    const pb::ClockPeriod* period = periods_.reference();
    done_ = later_uploads_ >=
            (period != nullptr && end.index() > period->first().index() ? 1 : kLookaheadSegments);
  }

  const pb::Manifest& manifest_;
  const ClockPeriods& periods_;
  const std::int64_t time_;
  const Progress& progress_;
  SegmentReader reader_;
  TimeEvidence evidence_;
  const std::uint64_t start_;
  std::uint64_t next_;
  int later_uploads_ = 0;  // Consecutive ones.
  bool done_ = false;
};

// Finds the state at a time, or nothing if the history does not hold it. The revision is that of TimeSearch.
// What the leaders saw at their uploads can reject it, and places revisions that have no time, but never
// chooses against the stamps. FailedPrecondition lists the revisions if the time is ambiguous. Blocks; any
// thread.
absl::StatusOr<std::optional<Target>> FindTime(ObjectStore& objects, const pb::Manifest& manifest,
                                               WallTime time, WallTime now, const Progress& progress) {
  const ClockPeriods periods(manifest, time, now);
  if (periods.reference() == nullptr && time.value() > EndOf(manifest).time()) return std::nullopt;
  CAIRN_ASSIGN_OR_RETURN(const TimeEvidence evidence,
                         TimeScan(objects, manifest, periods, time, progress).Run());
  CAIRN_ASSIGN_OR_RETURN(const bool covered, evidence.IsCovered());
  if (!covered) return std::nullopt;
  CAIRN_ASSIGN_OR_RETURN(const Revision revision, evidence.FindRevision());
  CAIRN_ASSIGN_OR_RETURN(const std::uint64_t index, evidence.FindIndex(revision));
  for (const pb::Span& span : manifest.spans()) {
    const Target target{
        .manifest = &manifest, .span = &span, .revision = revision, .time = time, .index = index};
    if (revision.value() <= span.end().revision() && !BasesFor(target).empty()) return std::optional(target);
  }
  return std::nullopt;
}

// Without a revision, the newest state.
std::optional<Target> TargetIn(const pb::Manifest& manifest, const Revision* revision) {
  for (const pb::Span& span : std::views::reverse(manifest.spans())) {
    if (span.bases().empty()) continue;
    const pb::Position& first = span.bases(0).position();
    Target target{.manifest = &manifest, .span = &span, .revision = Revision{span.end().revision()}};
    if (revision != nullptr) {
      if (revision->value() < first.revision() || *revision > target.revision) continue;
      target.revision = *revision;
      return target;
    }
    target.time = kMaxWallTime;
    target.index = UINT64_MAX;
    return target;
  }
  return std::nullopt;
}

std::string DescribeMoment(const std::optional<Moment>& moment, WallTime now) {
  if (!moment) return "a state to restore";
  if (const auto* revision = std::get_if<Revision>(&*moment)) return fmt::format("revision {}", *revision);
  return "the time " + FormatWallTime(TimeOfMoment(*moment, now));
}

}  // namespace

absl::StatusOr<Target> FindTarget(ObjectStore& objects, const Catalog& catalog, std::string_view id,
                                  const std::optional<Moment>& moment, WallTime now,
                                  const Progress& progress) {
  CAIRN_ASSIGN_OR_RETURN(const std::vector<const pb::Manifest*> histories, catalog.Find(id));
  // The only one that has the moment may still be that of another cluster.
  if (histories.size() > 1 || (id.empty() && !catalog.ColdHistories().empty()))
    return absl::InvalidArgumentError(
        "the archive has several histories; choose one with --archive-history:" + catalog.Describe());
  if (!moment) CAIRN_RETURN_IF_ERROR(CheckEndIsNewest(objects, *histories.front()));
  const Revision* revision = moment ? std::get_if<Revision>(&*moment) : nullptr;
  const bool by_time = moment && revision == nullptr;
  CAIRN_ASSIGN_OR_RETURN(
      const std::optional<Target> found,
      by_time ? FindTime(objects, *histories.front(), TimeOfMoment(*moment, now), now, progress)
              : TargetIn(*histories.front(), revision));
  if (!found) {
    const bool after_end = by_time && TimeOfMoment(*moment, now).value() > EndOf(*histories.front()).time();
    return absl::OutOfRangeError(fmt::format(
        "{} does not have {}{}; the archive holds:{}",
        id.empty() ? "the archive" : fmt::format("history {}", id), DescribeMoment(moment, now),
        after_end ? " (its end may be a minute old while nothing changes, and `now` means that end)" : "",
        catalog.Describe()));
  }
  CAIRN_ASSERT(!BasesFor(*found).empty(), "no base for revision {}", found->revision);
  return *found;
}

}  // namespace cairn::kv::recovery::archive
