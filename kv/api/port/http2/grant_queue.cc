#include "kv/api/port/http2/grant_queue.h"

#include <utility>

#include "raft/base/assert.h"

namespace cairn::kv::api {

GrantQueue::Share::~Share() {
  CAIRN_ASSERT(used_ == 0 && waiting_.empty(), "a grant outlives its share");
  if (has_turn_) queue_.turns_.remove(this);
}

bool GrantQueue::Grant::Request(std::size_t bytes) {
  if (state_ != State::kServing) return granted();
  share_.used_ -= std::exchange(bytes_, bytes);
  state_ = State::kWaiting;
  position_ = share_.waiting_.insert(share_.waiting_.end(), this);
  share_.queue_.Reconsider(share_);
  return granted();
}

void GrantQueue::Grant::GrantNow() {
  CAIRN_ASSERT(waiting(), "granted twice");
  share_.waiting_.erase(position_);
  share_.used_ += bytes_;
  ++share_.granted_;
  share_.queue_.arriving_ += bytes_;
  state_ = State::kGranted;
  period_ = share_.queue_.period_;
}

void GrantQueue::Grant::Serve(std::size_t bytes) {
  if (state_ == State::kServing && bytes == bytes_) return;
  GrantQueue& queue = share_.queue_;
  if (granted()) --share_.granted_;
  if (granted() && period_ == queue.period_) queue.arriving_ -= bytes_;
  if (waiting()) {
    share_.waiting_.erase(position_);
  } else {
    share_.used_ -= bytes_;
  }
  state_ = State::kServing;
  bytes_ = bytes;
  share_.used_ += bytes;
  queue.Reconsider(share_);
}

void GrantQueue::Tick(Clock::time_point now) {
  if (now - period_ < kArrivalPeriod) return;
  period_ = now;
  arriving_ = 0;
  GrantInTurns();
}

void GrantQueue::Reconsider(Share& share) {
  if (!share.waiting_.empty() && !std::exchange(share.has_turn_, true)) turns_.push_back(&share);
  GrantInTurns();
}

void GrantQueue::GrantInTurns() {
  while (!turns_.empty()) {
    Share& share = *turns_.front();
    Grant* const next = share.waiting_.empty() ? nullptr : share.waiting_.front();
    if (next == nullptr || (share.used_ > 0 && share.used_ + next->bytes_ > share_bytes_)) {
      share.has_turn_ = false;
      turns_.pop_front();
      continue;
    }
    if (arriving_ > 0 && arriving_ + next->bytes_ > max_arriving_) return;
    next->GrantNow();
    turns_.splice(turns_.end(), turns_, turns_.begin());
    next->on_granted_();
  }
}

}  // namespace cairn::kv::api
