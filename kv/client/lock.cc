#include "kv/client/lock.h"

#include "raft/base/status.h"

namespace cairn::kv::client {

absl::Status Lock::Acquire(const WaitOptions& options) {
  const Wait wait(options, &place_.session());
  CAIRN_RETURN_IF_ERROR(wait.WhyToStop());
  CAIRN_ASSIGN_OR_RETURN(const QueuePlace::Joined joined, place_.Join("", wait.call()));
  if (joined.at_front) {
    acquired_at_ = joined.revision;
    return absl::OkStatus();
  }
  const absl::StatusOr<std::int64_t> front = place_.WaitForFront(wait);
  if (!front.ok()) {
    // Best effort: an abandoned key would block other waiters until the lease ends.
    place_.Leave(options.call).IgnoreError();
    return front.status();
  }
  acquired_at_ = *front;
  return absl::OkStatus();
}

absl::Status Lock::Release(const CallOptions& options) { return place_.Leave(options); }

}  // namespace cairn::kv::client
