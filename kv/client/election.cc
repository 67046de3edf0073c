#include "kv/client/election.h"

#include "kv/client/queue_place.h"
#include "raft/base/status.h"

namespace cairn::kv::client {
namespace {

absl::Status NotLeading() { return absl::FailedPreconditionError("election: not leader"); }

}  // namespace

Election::Election(Session& session, std::string_view name)
    : place_(std::make_unique<QueuePlace>(session, name)) {}
Election::~Election() = default;

const std::string& Election::key() const { return place_->key(); }
std::int64_t Election::token() const { return place_->created(); }
pb::Compare Election::StillLeads() const { return place_->StillThere(); }

absl::Status Election::Campaign(const std::string& value, const WaitOptions& options) {
  leads_ = false;
  const Wait wait(options, &place_->session());
  CAIRN_RETURN_IF_ERROR(wait.WhyToStop());
  CAIRN_ASSIGN_OR_RETURN(const QueuePlace::Joined joined, place_->Join(value, wait.call()));
  absl::Status status;
  if (joined.before.has_value() && joined.before->value() != value) status = Replace(value, wait.call());
  if (status.ok() && !joined.at_front) status = place_->WaitForFront(wait).status();
  // A lagging member's response may be older than the end of the lease.
  if (status.ok()) status = place_->session().status();
  if (!status.ok()) {
    // A candidate that has stopped waiting must not be elected.
    place_->Leave(options.call).IgnoreError();
    return status;
  }
  leads_ = true;
  return absl::OkStatus();
}

absl::Status Election::Proclaim(const std::string& value, const CallOptions& options) {
  if (!leads_) return NotLeading();
  absl::Status status = Replace(value, options);
  if (status == NotLeading()) leads_ = false;  // A learner's rejection has the same code.
  return status;
}

absl::Status Election::Replace(const std::string& value, const CallOptions& options) {
  pb::TxnRequest txn;
  *txn.add_compare() = place_->StillThere();
  pb::PutRequest& put = *txn.add_success()->mutable_request_put();
  put.set_key(place_->key());
  put.set_value(value);
  put.set_lease(place_->session().lease());
  // Not RepeatableTxn(): a delayed duplicate could overwrite a later value.
  CAIRN_ASSIGN_OR_RETURN(const pb::TxnResponse response, place_->session().client().kv().Txn(txn, options));
  return response.succeeded() ? absl::OkStatus() : NotLeading();
}

absl::Status Election::Resign(const CallOptions& options) {
  leads_ = false;
  return place_->Leave(options);
}

}  // namespace cairn::kv::client
