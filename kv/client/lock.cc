#include "kv/client/lock.h"

#include "kv/client/queue_place.h"
#include "raft/base/status.h"

namespace cairn::kv::client {

Lock::Lock(Session& session, std::string_view name) : place_(std::make_unique<QueuePlace>(session, name)) {}
Lock::~Lock() = default;

const std::string& Lock::key() const { return place_->key(); }
std::int64_t Lock::token() const { return place_->created(); }
pb::Compare Lock::StillHeld() const { return place_->StillThere(); }

absl::Status Lock::Acquire(const WaitOptions& options) {
  const Wait wait(options, &place_->session());
  CAIRN_RETURN_IF_ERROR(wait.WhyToStop());
  CAIRN_ASSIGN_OR_RETURN(const QueuePlace::Joined joined, place_->Join("", wait.call()));
  absl::StatusOr<std::int64_t> front = joined.revision;
  if (!joined.at_front) front = place_->WaitForFront(wait);
  // A lagging member's response may be older than the end of the lease.
  absl::Status status = front.ok() ? place_->session().status() : front.status();
  if (!status.ok()) {
    // An abandoned key would block other waiters. The session repeats a deletion that fails.
    place_->Leave(options.call).IgnoreError();
    return status;
  }
  acquired_at_ = *front;
  return absl::OkStatus();
}

absl::Status Lock::Release(const CallOptions& options) { return place_->Leave(options); }

}  // namespace cairn::kv::client
