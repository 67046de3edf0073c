#include "kv/client/election.h"

#include "kv/client/queue_place.h"
#include "raft/base/status.h"

namespace cairn::kv::client {

Election::Election(Session& session, std::string_view name)
    : place_(std::make_unique<QueuePlace>(session, name)) {}
Election::~Election() = default;

const std::string& Election::key() const { return place_->key(); }
std::int64_t Election::token() const { return place_->created(); }
pb::Compare Election::StillLeads() const { return place_->StillThere(); }

std::stop_token Election::lost() { return place_->lost(); }

absl::Status Election::Campaign(const std::string& value, const WaitOptions& options) {
  absl::Status status = place_->Acquire(value, options).status();
  leads_ = status.ok();
  return status;
}

absl::Status Election::Proclaim(const std::string& value, const CallOptions& options) {
  if (leads_) {
    CAIRN_ASSIGN_OR_RETURN(leads_, place_->SetValue(value, options));
  }
  return leads_ ? absl::OkStatus() : absl::FailedPreconditionError("election: not leader");
}

absl::Status Election::Resign(const CallOptions& options) {
  leads_ = false;
  return place_->Leave(options);
}

}  // namespace cairn::kv::client
