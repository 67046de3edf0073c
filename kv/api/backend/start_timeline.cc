#include "kv/api/backend/start_timeline.h"

#include <algorithm>

namespace cairn::kv::api {

StartTimeline::Mode StartTimeline::Step(Clock::time_point now, bool follows) {
  using enum Mode;
  if (follows) {
    follows_since_ = follows_since_.value_or(now);
    last_followed_ = now;
  } else if (now - last_followed_ >= leaderless_limit_) {
    follows_since_.reset();
  }
  if (!follows_since_) return now - started_ < kContactTime ? kUndecided : kAlone;
  const Clock::duration without_leader = *follows_since_ - started_;
  const Clock::duration with_leader = now - *follows_since_;
  if (without_leader < kContactTime) return with_leader < kConfirmTime ? kUndecided : kCatchesUp;
  // The leader is probably new, so the others are starting too. On slow disks the rest of a start takes about
  // as many syncs as the election did.
  return with_leader < std::min<Clock::duration>(without_leader, kMaxConfirmTime) ? kAlone : kCatchesUp;
}

}  // namespace cairn::kv::api
