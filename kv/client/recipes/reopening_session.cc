#include "kv/client/recipes/reopening_session.h"

#include "kv/client/retry.h"
#include "raft/base/status.h"

namespace cairn::kv::client::recipes {

absl::StatusOr<Session*> ReopeningSession::Get() {
  constexpr std::size_t kRememberedLeases = 8;
  if (session_ != nullptr && session_->status().ok()) return session_.get();
  if (options_.ttl.count() < 1) return absl::InvalidArgumentError("the TTL must be at least one second");
  CAIRN_ASSIGN_OR_RETURN(session_, Session::Open(client_, options_));
  if (leases_.size() == kRememberedLeases) leases_.erase(leases_.begin());
  leases_.push_back(session_->lease());
  return session_.get();
}

void ReopeningSession::OnError(const absl::Status& error) {
  if (absl::IsNotFound(error) && !IsSessionLost(error)) session_.reset();
}

absl::Status ReopeningSession::Close() {
  session_.reset();
  for (; !leases_.empty(); leases_.pop_back()) {
    absl::Status status = client_.lease().Revoke(leases_.back(), options_.call).status();
    if (!status.ok() && (!absl::IsNotFound(status) || IsSessionLost(status))) return status;
  }
  return absl::OkStatus();
}

}  // namespace cairn::kv::client::recipes
