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

}  // namespace cairn::kv::client
