#include "kv/client/lock.h"

#include "kv/client/failure.h"
#include "kv/client/queue_place.h"
#include "raft/base/status.h"

namespace cairn::kv::client {

Lock::Lock(Session& session, std::string_view name) : place_(std::make_unique<QueuePlace>(session, name)) {}
Lock::~Lock() = default;

const std::string& Lock::key() const { return place_->key(); }
std::int64_t Lock::token() const { return place_->created(); }
pb::Compare Lock::StillHeld() const { return place_->StillThere(); }

std::stop_token Lock::lost() { return place_->lost(); }

absl::Status Lock::Acquire(const WaitOptions& options) {
  CAIRN_ASSIGN_OR_RETURN(acquired_at_, place_->Acquire("", options));
  return absl::OkStatus();
}

absl::StatusOr<bool> Lock::TryAcquire(const CallOptions& options) {
  absl::Status status = Acquire({.timeout = std::chrono::milliseconds(0), .call = options});
  if (!status.ok() && !IsHeldByAnother(status)) return status;
  return status.ok();
}

absl::Status Lock::Release(const CallOptions& options) { return place_->Leave(options); }

}  // namespace cairn::kv::client
