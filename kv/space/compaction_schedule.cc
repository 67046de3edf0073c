#include "kv/space/compaction_schedule.h"

#include <algorithm>

namespace cairn::kv {
namespace {

using std::chrono::milliseconds;

constexpr milliseconds kLongestPause = std::chrono::hours(1);
constexpr milliseconds kRevisionStep = std::chrono::minutes(5);
constexpr int kStepsInPause = 10;

}  // namespace

CompactionSchedule::CompactionSchedule(const Retention& retention, Time start) : earliest_(start) {
  if (const auto* keep = std::get_if<KeepFor>(&retention)) {
    step_ = std::max(std::min(keep->period, kLongestPause) / kStepsInPause, milliseconds(1));
    pause_ = kStepsInPause * step_;
    max_samples_ = static_cast<std::size_t>(keep->period / step_) + 1;
    next_sample_ = start;
    earliest_ = start + keep->period;
  } else if (const auto* revisions = std::get_if<KeepRevisions>(&retention)) {
    step_ = kRevisionStep;
    revisions_ = revisions->count;
    next_sample_ = start + step_;
  }
}

std::optional<Revision> CompactionSchedule::Step(Time now, Revision current, bool is_leader) {
  if (now < next_sample_) return std::nullopt;
  next_sample_ = now + step_;
  const std::optional<Revision> target = TargetRevision(current);
  AddSample(current);
  if (!is_leader || !target || target == last_ || now < earliest_) return std::nullopt;
  proposed_at_ = now;
  return target;
}

void CompactionSchedule::Compacted(Revision revision) {
  last_ = revision;
  earliest_ = proposed_at_ + pause_;
}

std::optional<Revision> CompactionSchedule::TargetRevision(Revision current) const {
  if (max_samples_ > 0) return samples_.empty() ? std::nullopt : std::optional(samples_.front());
  if (current.value() <= revisions_) return std::nullopt;
  return Revision{current.value() - revisions_};
}

void CompactionSchedule::AddSample(Revision current) {
  if (max_samples_ == 0) return;
  samples_.push_back(current);
  if (samples_.size() > max_samples_) samples_.pop_front();
}

}  // namespace cairn::kv
