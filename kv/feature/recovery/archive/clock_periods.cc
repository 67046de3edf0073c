#include "kv/feature/recovery/archive/clock_periods.h"

#include <algorithm>
#include <cstdlib>

#include "kv/store/stamps/stamp_clock.h"

namespace cairn::kv::recovery::archive {
namespace {

// Bounds the manifest. Times before the oldest are resolved like those of earlier releases.
constexpr int kMaxClockPeriods = 128;
constexpr std::int64_t kCrediblePeriodMs = 60'000;

std::int64_t LengthOf(const pb::ClockPeriod& period) { return period.last().time() - period.first().time(); }

bool IsInPeriod(const pb::Position& at, const pb::ClockPeriod& period) {
  return at.index() >= period.first().index() && at.index() <= period.last().index() &&
         at.time() >= period.first().time() - kClockToleranceMs &&
         at.time() <= period.last().time() + kClockToleranceMs;
}

}  // namespace

void AddClockReading(pb::Manifest& manifest, const pb::Position& reading, ClockState clock) {
  auto& periods = *manifest.mutable_periods();
  if (periods.empty() || clock.disputed != periods.rbegin()->disputed() ||
      clock.stepped.value_or(std::abs(reading.time() - periods.rbegin()->last().time()) >
                             kClockToleranceMs)) {
    if (periods.size() >= kMaxClockPeriods) periods.erase(periods.begin());
    pb::ClockPeriod& period = *periods.Add();
    *period.mutable_first() = reading;
    period.set_stepped(clock.stepped.value_or(false));
    period.set_disputed(clock.disputed);
  }
  *periods.rbegin()->mutable_last() = reading;
}

void ExpireClockPeriods(pb::Manifest& manifest, std::uint64_t index) {
  auto& periods = *manifest.mutable_periods();
  int first = 0;
  for (int i = 0; i < periods.size() && periods[i].first().index() < index; ++i) {
    if (LengthOf(periods[i]) >= kCrediblePeriodMs) first = i;
  }
  periods.DeleteSubrange(0, first);
}

ClockPeriods::ClockPeriods(const pb::Manifest& manifest, WallTime time, WallTime now)
    : periods_(manifest.periods()), time_(time.value()), now_(now.value()) {
  for (const pb::ClockPeriod& period : periods_) {
    if (HasTime(period) && (reference_ == nullptr || LengthOf(period) > LengthOf(*reference_)))
      reference_ = &period;
  }
  if (reference_ == nullptr) return;
  credible_ =
      LengthOf(*reference_) >= kCrediblePeriodMs ||
      (reference_ == &*periods_.rbegin() && std::abs(reference_->last().time() - now_) <= kClockToleranceMs);
}

bool ClockPeriods::HasTime(const pb::ClockPeriod& period) const {
  return period.first().time() <= time_ && time_ <= period.last().time();
}

bool ClockPeriods::IsOverruled(const pb::ClockPeriod& period) const {
  return credible_ && !HasTime(period) && LengthOf(period) < LengthOf(*reference_);
}

std::int64_t ClockPeriods::Corrected(const pb::Position& at, std::int64_t reading) const {
  // An idle position may fit the reference too. It then has the state of that end, so the result holds.
  bool earlier = true;
  for (const pb::ClockPeriod& period : periods_) {
    if (&period == reference_) earlier = false;
    if (IsOverruled(period) && IsInPeriod(at, period)) return earlier ? 0 : kMaxWallTime.value();
  }
  return reading;
}

RevisionCandidates ClockPeriods::Candidates() const {
  RevisionCandidates all{.first = Revision{0}, .last = Revision{INT64_MAX}};
  for (const pb::ClockPeriod& period : periods_) {
    const Revision first{period.first().revision()};
    const Revision last{period.last().revision()};
    if (HasTime(period)) all = all.Within({.first = first, .last = last});
    if (IsOverruled(period)) continue;
    if (period.last().time() < time_) all.first = std::max(all.first, last);
    if (period.first().time() > time_) all.last = std::min(all.last, first);
  }
  return all;
}

// A disputed period may lie anywhere between the undisputed ones around it, whatever its own times say.
std::optional<RevisionCandidates> ClockPeriods::Dispute() const {
  std::optional<RevisionCandidates> found;
  for (const pb::ClockPeriod& period : periods_) {
    if (period.disputed()) {
      found = {.first = found ? found->first : Revision{period.first().revision()},
               .last = Revision{period.last().revision()}};
    } else if (time_ < period.first().time()) {
      break;
    } else {
      found.reset();
      if (HasTime(period)) break;
    }
  }
  return found;
}

std::optional<RevisionCandidates> ClockPeriods::Doubt() const {
  if (const std::optional<RevisionCandidates> disputed = Dispute()) return disputed;
  for (int i = 1; !credible_ && i < periods_.size(); ++i) {
    const pb::ClockPeriod& before = periods_[i - 1];
    const pb::ClockPeriod& after = periods_[i];
    if (before.last().time() > time_ || after.first().time() < time_) continue;
    const auto ends_later = [&](const pb::ClockPeriod& each) {
      return each.last().time() > before.last().time();
    };
    const auto starts_earlier = [&](const pb::ClockPeriod& each) {
      return each.first().time() < after.first().time();
    };
    if (after.stepped() || after.first().time() > now_ + kClockToleranceMs ||
        std::any_of(periods_.begin(), periods_.begin() + i, ends_later) ||
        std::any_of(periods_.begin() + i, periods_.end(), starts_earlier)) {
      return RevisionCandidates{.first = Revision{before.first().revision()},
                                .last = Revision{after.last().revision()}};
    }
  }
  return std::nullopt;
}

}  // namespace cairn::kv::recovery::archive
