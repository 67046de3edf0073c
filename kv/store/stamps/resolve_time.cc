#include "kv/store/stamps/resolve_time.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>

#include "kv/store/stamps/stamp_clock.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

constexpr std::size_t kRunsPerProbe = 128;

class MomentResolver {
 public:
  MomentResolver(Reader& reader, WallTime now)
      : reader_(reader),
        now_(now),
        oldest_(std::max(reader.compacted_revision(), kFirstRevision)),
        current_(reader.current_revision()) {}

  [[nodiscard]] absl::StatusOr<Revision> Resolve(Revision revision) const {
    if (revision < oldest_) return Outside(fmt::format("revision {} has been compacted", revision));
    if (revision > current_) return Outside(fmt::format("revision {} is in the future", revision));
    return revision;
  }

  [[nodiscard]] absl::StatusOr<Revision> Resolve(WallTime time) const {
    const std::string text = FormatWallTime(time);
    if (IsFuture(time))
      return Outside(
          fmt::format("{} is in the future: the member's clock reads {}", text, FormatWallTime(now_)));
    CAIRN_ASSIGN_OR_RETURN(const RevisionCandidates found, Search(time));
    const Revision last = found.last;
    const bool has_earlier = found.first >= oldest_;
    if (has_earlier && found.is_unique()) return last;
    if (last == kFirstRevision && oldest_ == kFirstRevision)
      return Outside(fmt::format("{} at {}, before the oldest change", kClusterWasEmpty, text));
    if (!has_earlier && last <= oldest_ && last < current_)
      return Outside(fmt::format("{} is before the oldest change that is kept", text));
    return Outside(
        fmt::format("the revision at {} is not known, because revisions {} to {} have no time: give a "
                    "revision, such as {}",
                    text, has_earlier ? Next(found.first) : oldest_, last, last));
  }

  [[nodiscard]] absl::StatusOr<Revision> LastKnownAt(WallTime time) const {
    CAIRN_ASSIGN_OR_RETURN(const RevisionCandidates found, Search(time));
    return found.first;
  }

 private:
  [[nodiscard]] bool IsFuture(WallTime time) const {
    return now_ != kUntrustedReading && time.value() > now_.value() + kClockToleranceMs;
  }

  // Skips times in the future too: they come from a bad clock, and have not been withdrawn yet.
  [[nodiscard]] absl::StatusOr<std::optional<StampRun>> FirstWithTime(Revision first, Revision last) const {
    while (true) {
      CAIRN_ASSIGN_OR_RETURN(const std::vector<StampRun> runs,
                             reader_.ReadStamps(first, last, kRunsPerProbe));
      for (const StampRun& run : runs) {
        if (run.stamp.time != kUnknownTime && !IsFuture(run.stamp.time)) return run;
      }
      if (runs.size() < kRunsPerProbe) return std::nullopt;
      first = Next(runs.back().last);
    }
  }

  [[nodiscard]] absl::StatusOr<RevisionCandidates> Search(WallTime time) const {
    TimeSearch search(time);
    for (Revision low = oldest_, high = current_; low <= high;) {
      const Revision middle{low.value() + (high.value() - low.value()) / 2};
      CAIRN_ASSIGN_OR_RETURN(const std::optional<StampRun> run, FirstWithTime(middle, high));
      if (run) search.Add(run->first, run->last, run->stamp.time);
      if (run && run->stamp.time <= time) {
        low = Next(run->last);
      } else {
        high = Previous(middle);
      }
    }
    return search.Candidates(current_);
  }

  [[nodiscard]] absl::Status Outside(std::string_view cause) const {
    CAIRN_ASSIGN_OR_RETURN(const std::optional<StampRun> first, FirstWithTime(oldest_, current_));
    const std::string times = first ? fmt::format("with times from {} (revision {}) on",
                                                  FormatWallTime(first->stamp.time), first->first)
                                    : "without times";
    return absl::OutOfRangeError(
        fmt::format("{}; the cluster keeps revisions {} to {}, {}", cause, oldest_, current_, times));
  }

  Reader& reader_;
  const WallTime now_;
  const Revision oldest_;
  const Revision current_;
};

}  // namespace

absl::StatusOr<Revision> ResolveMoment(Reader& reader, const Moment& moment, WallTime now) {
  if (moment == Moment(std::chrono::milliseconds(0))) return reader.current_revision();
  const MomentResolver resolver(reader, now);
  if (const auto* revision = std::get_if<Revision>(&moment)) return resolver.Resolve(*revision);
  if (now == kUntrustedReading && !std::holds_alternative<WallTime>(moment))
    return absl::OutOfRangeError(
        "the member's clock has just stepped, or differs from its peers': give a time or a revision, not a "
        "duration");
  return resolver.Resolve(TimeOfMoment(moment, now));
}

absl::StatusOr<Revision> LastRevisionOlderThan(Reader& reader, std::chrono::milliseconds age, WallTime now) {
  return MomentResolver(reader, now).LastKnownAt(WallTime{now.value() - age.count()});
}

}  // namespace cairn::kv
