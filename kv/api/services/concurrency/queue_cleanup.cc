#include "kv/api/services/concurrency/queue_cleanup.h"

#include <utility>

#include "etcd/rpc.pb.h"
#include "raft/replica/group.h"

namespace cairn::kv::api {

void QueueCleanup::Start(const absl::Status& call_status) {
  call_status_ = call_status;
  if (!call_.backend().deps.group.has_leader()) FinishCall();
  RemoveNext();
}

void QueueCleanup::RemoveNext() {
  if (leftovers_.granted) return RevokeLease();
  if (!leftovers_.key || (!leftovers_.created && !leftovers_.in_doubt)) return FinishCall();
  ProposeDeletion(DeleteIfUnwrittenSince(*leftovers_.key, leftovers_.created),
                  [this](const absl::StatusOr<KvResult>& result) {
                    if (!MaybeRetry(result.status()))
                      OnKeyRead(DecodeResponse<etcdserverpb::TxnResponse>(result));
                  });
}

void QueueCleanup::RevokeLease() {
  etcdserverpb::LeaseRevokeRequest revoke;
  revoke.set_id(leftovers_.granted.value_or(LeaseId{0}).value());
  internal_.Propose(CommandKind::kLeaseRevoke, revoke, [this](const absl::StatusOr<KvResult>& result) {
    if (MaybeRetry(result.status())) return;
    // Revoking deletes the key too, unless the caller has lost the permission.
    if (!auth::IsDenial(result.status())) return FinishCall();
    leftovers_.granted.reset();
    RemoveNext();
  });
}

void QueueCleanup::OnKeyRead(const absl::StatusOr<etcdserverpb::TxnResponse>& response) {
  if (!response.ok()) return FinishCall();
  const std::optional<etcdserverpb::TxnRequest> deletion = DeleteIfStillBehind(*response, leftovers_.created);
  if (!deletion) return FinishCall();
  ProposeDeletion(*deletion, [this](const absl::StatusOr<KvResult>& result) {
    if (MaybeRetry(result.status())) return;
    const auto deleted = DecodeResponse<etcdserverpb::TxnResponse>(result);
    deleted.ok() && !deleted->succeeded() ? RemoveNext() : FinishCall();
  });
}

void QueueCleanup::ProposeDeletion(const etcdserverpb::TxnRequest& txn, InternalRequest::Next next) {
  if (leftovers_.created) return internal_.ProposeAsRoot(CommandKind::kTxn, txn, std::move(next));
  // A join in doubt has not shown that the caller may write the key.
  internal_.Propose(CommandKind::kTxn, txn, std::move(next));
}

// Needs no pause: LeaderWait holds an attempt while there is no leader, or the leader is overloaded.
bool QueueCleanup::MaybeRetry(const absl::Status& status) {
  const std::optional<raft::RaftError> error = raft::RaftErrorOf(status);
  if (!error || error == raft::RaftError::kStopped || error == raft::RaftError::kTooLarge) return false;
  if (call_.backend().stopping.load()) return false;
  FinishCall();
  RemoveNext();
  return true;
}

void QueueCleanup::FinishCall() {
  if (!call_.finished() && !call_.done()) call_.Finish(call_status_);
}

}  // namespace cairn::kv::api
