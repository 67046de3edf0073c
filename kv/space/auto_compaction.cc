#include "kv/space/auto_compaction.h"

#include <algorithm>
#include <utility>

#include "etcd/rpc.pb.h"
#include "kv/apply/kv_result.h"
#include "kv/model/command.h"
#include "kv/model/errors.h"

namespace cairn::kv {
namespace {

using std::chrono::milliseconds;

constexpr milliseconds kLongestPause = std::chrono::hours(1);
constexpr milliseconds kRevisionStep = std::chrono::minutes(5);
constexpr int kStepsInPause = 10;
// The store needs a moment to count what the previous compaction has freed.
constexpr milliseconds kUrgentPause = std::chrono::seconds(2);

}  // namespace

CompactionSchedule::CompactionSchedule(const Retention& retention, Time start, FindByAge find_by_age)
    : start_(start), find_by_age_(std::move(find_by_age)), earliest_(start) {
  if (const auto* keep = std::get_if<KeepFor>(&retention)) {
    step_ = std::max(std::min(keep->period, kLongestPause) / kStepsInPause, milliseconds(1));
    pause_ = kStepsInPause * step_;
    max_samples_ = static_cast<std::size_t>(keep->period / step_) + 1;
    next_sample_ = start;
    period_ = keep->period;
    earliest_ = start + step_;  // After an outage, watchers get this long to resume.
  } else if (const auto* revisions = std::get_if<KeepRevisions>(&retention)) {
    step_ = kRevisionStep;
    revisions_ = revisions->count;
    next_sample_ = start + step_;
  }
}

std::optional<Revision> CompactionSchedule::Step(Time now, Revision current, bool is_leader) {
  if (now < next_sample_) return std::nullopt;
  next_sample_ = now + step_;
  const std::optional<Revision> target =
      is_leader && now >= earliest_ ? TargetRevision(now, current) : std::nullopt;
  AddSample(current);
  if (target <= last_) return std::nullopt;
  proposed_at_ = now;
  return target;
}

// Chooses a compaction when puts are about to be rejected. History is given up in steps, so that no more is
// lost once enough space is free. Each step takes the greatest age whose revision is not yet compacted: with
// a retention of an hour, it tries 60, 30, 15, 7.5 and 5 minutes. An age is rounded up to a sample, so the
// history that stays may be longer.
std::optional<Revision> CompactionSchedule::StepUrgently(Time now) {
  if (max_samples_ == 0 || now < next_urgent_step_) return std::nullopt;
  next_urgent_step_ = now + kUrgentPause;
  for (milliseconds age = period_;; age = std::max<milliseconds>(age / 2, kShortestHistory)) {
    // An empty optional is less than any revision.
    if (const std::optional<Revision> target = RevisionOfAge(now, age); target > last_) {
      proposed_at_ = now;
      return target;
    }
    if (age <= kShortestHistory) return std::nullopt;
  }
}

// Returns the newest sample that is certain to have this age, or asks the store if no sample is that old.
// Samples have no timestamps, but they are at least `step_` apart, which gives a lower bound for each one's
// age.
std::optional<Revision> CompactionSchedule::RevisionOfAge(Time now, milliseconds age) const {
  const milliseconds age_of_last = std::chrono::floor<milliseconds>(now - (next_sample_ - step_));
  const auto steps =
      static_cast<std::size_t>((std::max(age - age_of_last, {}) + step_ - milliseconds(1)) / step_);
  if (steps < samples_.size()) return samples_[samples_.size() - 1 - steps];
  const Revision found = find_by_age_ ? find_by_age_(age) : Revision{0};
  return found > Revision{0} ? std::optional(found) : std::nullopt;
}

void CompactionSchedule::Compacted(Revision revision) {
  last_ = revision;
  earliest_ = proposed_at_ + pause_;
}

std::optional<Revision> CompactionSchedule::TargetRevision(Time now, Revision current) const {
  if (now < start_ + period_) {
    const Revision found = find_by_age_ ? find_by_age_(period_) : Revision{0};
    return found > Revision{0} ? std::optional(found) : std::nullopt;
  }
  if (max_samples_ > 0) return samples_.empty() ? std::nullopt : std::optional(samples_.front());
  if (current.value() <= revisions_) return std::nullopt;
  return Revision{current.value() - revisions_};
}

void CompactionSchedule::AddSample(Revision current) {
  if (max_samples_ == 0) return;
  samples_.push_back(current);
  if (samples_.size() > max_samples_) samples_.pop_front();
}

std::optional<Revision> AutoCompaction::Step(std::chrono::steady_clock::time_point now) {
  bool waiting = false;
  std::optional<Revision> compacted;
  {
    absl::MutexLock lock(&progress_->mu);
    waiting = progress_->waiting;
    compacted = std::exchange(progress_->compacted, std::nullopt);
  }
  if (compacted) schedule_.Compacted(*compacted);
  HistoryNeed need = HistoryNeed::kKeepAll;
  if (!waiting && group_.status().is_leader()) need = need_ ? need_() : HistoryNeed::kRetention;
  std::optional<Revision> target = schedule_.Step(now, current_(), need != HistoryNeed::kKeepAll);
  if (!target && need == HistoryNeed::kUrgent) target = schedule_.StepUrgently(now);
  if (target) Propose(*target);
  return compacted;
}

void AutoCompaction::Propose(Revision revision) {
  etcdserverpb::CompactionRequest request;
  request.set_revision(revision.value());
  {
    absl::MutexLock lock(&progress_->mu);
    progress_->waiting = true;
  }
  group_.Propose(EncodeCommand(CommandKind::kCompact, request.SerializeAsString()),
                 [progress = progress_, revision](absl::StatusOr<std::unique_ptr<raft::ApplyResult>> result) {
                   absl::MutexLock lock(&progress->mu);
                   progress->waiting = false;
                   if (!result.ok()) return;  // No leader, or proposal lost: the schedule retries.
                   const absl::Status& status = static_cast<const KvResult&>(**result).status;
                   // A concurrent compaction to a later revision counts as success.
                   if (status.ok() || status == errors::Compacted()) progress->compacted = revision;
                 });
}

}  // namespace cairn::kv
