#include "kv/client/rotation.h"

#include <algorithm>

#include "raft/base/assert.h"

namespace cairn::kv::client {

Rotation::Rotation(std::size_t endpoints, std::size_t first, SteadyTime now, std::uint64_t seed)
    : endpoints_(endpoints), endpoint_(first), open_at_(now), backoff_({}, seed) {
  CAIRN_ASSERT(first < endpoints, "first={} endpoints={}", first, endpoints);
}

void Rotation::Succeeded() {
  tried_ = 0;
  backoff_.Reset();
  patience_ = kFirstPatience;
}

void Rotation::Failed(SteadyTime now) {
  ++tried_;
  open_at_ = now;
  if (tried_ % endpoints_ == 0) {
    open_at_ = now + backoff_.Next();
    patience_ = std::min(2 * patience_, kLastPatience);
  }
  endpoint_ = (endpoint_ + 1) % endpoints_;
}

SilenceLimit::SilenceLimit(std::size_t endpoints, std::chrono::milliseconds usual,
                           std::chrono::milliseconds raised)
    : endpoints_(endpoints), usual_(usual), raised_(std::max(usual, raised)) {}

void SilenceLimit::Await(SteadyTime now) {
  if (last_was_quick_ && now - last_slow_response_ >= usual_) is_raised_ = false;
}

void SilenceLimit::Exceeded() {
  if (++silent_streams_ > endpoints_ / 2) is_raised_ = true;
}

void SilenceLimit::Responded(SteadyTime since, SteadyTime now) {
  silent_streams_ = 0;
  last_was_quick_ = 2 * (now - since) <= usual_;
  if (!last_was_quick_) last_slow_response_ = now;
}

}  // namespace cairn::kv::client
