#include "kv/model/errors.h"

namespace cairn::kv::errors {

absl::Status EmptyKey() { return absl::InvalidArgumentError("etcdserver: key is not provided"); }
absl::Status KeyNotFound() { return absl::InvalidArgumentError("etcdserver: key not found"); }
absl::Status ValueProvided() { return absl::InvalidArgumentError("etcdserver: value is provided"); }
absl::Status LeaseProvided() { return absl::InvalidArgumentError("etcdserver: lease is provided"); }
absl::Status TooManyOps() {
  return absl::InvalidArgumentError("etcdserver: too many operations in txn request");
}
absl::Status DuplicateKey() {
  return absl::InvalidArgumentError("etcdserver: duplicate key given in txn request");
}
absl::Status InvalidSortOption() { return absl::InvalidArgumentError("etcdserver: invalid sort option"); }
absl::Status RequestTooLarge() { return absl::InvalidArgumentError("etcdserver: request is too large"); }
absl::Status Compacted() {
  return absl::OutOfRangeError("etcdserver: mvcc: required revision has been compacted");
}
absl::Status FutureRevision() {
  return absl::OutOfRangeError("etcdserver: mvcc: required revision is a future revision");
}
absl::Status LeaseNotFound() { return absl::NotFoundError("etcdserver: requested lease not found"); }
absl::Status LeaseExists() { return absl::FailedPreconditionError("etcdserver: lease already exists"); }
absl::Status LeaseTtlTooLarge() { return absl::OutOfRangeError("etcdserver: too large lease TTL"); }
absl::Status NoSpace() { return absl::ResourceExhaustedError("etcdserver: mvcc: database space exceeded"); }
absl::Status NoLeader() { return absl::UnavailableError("etcdserver: no leader"); }
absl::Status NotLeader() { return absl::FailedPreconditionError("etcdserver: not leader"); }
absl::Status BadLeaderTransferee() {
  return absl::FailedPreconditionError("etcdserver: bad leader transferee");
}
absl::Status LeaderChanged() { return absl::UnavailableError("etcdserver: leader changed"); }
absl::Status Stopped() { return absl::UnavailableError("etcdserver: server stopped"); }
absl::Status Timeout() { return absl::UnavailableError("etcdserver: request timed out"); }
absl::Status TimeoutLeaderFailure() {
  return absl::UnavailableError("etcdserver: request timed out, possibly due to previous leader failure");
}
absl::Status TimeoutConnectionLost() {
  return absl::UnavailableError("etcdserver: request timed out, possibly due to connection lost");
}
absl::Status TooManyRequests() { return absl::UnknownError("etcdserver: too many requests"); }
absl::Status Unhealthy() { return absl::UnavailableError("etcdserver: unhealthy cluster"); }
absl::Status Corrupt() { return absl::DataLossError("etcdserver: corrupt cluster"); }
absl::Status Stalled() {
  return absl::UnavailableError("etcdserver: this member is stalled, ask another one");
}
absl::Status CatchingUp() {
  return absl::UnavailableError("etcdserver: this member is catching up, ask another one");
}
absl::Status Quarantined() {
  return absl::UnavailableError("etcdserver: the data of this member is damaged, ask another one");
}
absl::Status MemberNotFound() { return absl::NotFoundError("etcdserver: member not found"); }
absl::Status MemberUrlsInvalid() {
  return absl::InvalidArgumentError("etcdserver: given member URLs are invalid");
}
absl::Status PeerUrlExists() { return absl::FailedPreconditionError("etcdserver: Peer URLs already exists"); }
absl::Status NotEnoughStartedMembers() {
  return absl::UnknownError("etcdserver: re-configuration failed due to not enough started members");
}
absl::Status NotALearner() {
  return absl::FailedPreconditionError("etcdserver: can only promote a learner member");
}
absl::Status LearnerNotReady() {
  return absl::FailedPreconditionError(
      "etcdserver: can only promote a learner member which is in sync with leader");
}
absl::Status TooManyLearners() {
  return absl::FailedPreconditionError("etcdserver: too many learner members in cluster");
}
absl::Status NotSupportedForLearner() {
  return absl::FailedPreconditionError("etcdserver: rpc not supported for learner");
}

absl::Status SessionNotFound() {
  return absl::NotFoundError("cairn: there is no such session, or its time is over: open another one");
}
absl::Status SequenceAcknowledged() {
  return absl::OutOfRangeError(
      "cairn: the response to this sequence number was acknowledged by the client and is no longer cached");
}
absl::Status SequenceOutOfOrder() {
  return absl::FailedPreconditionError(
      "cairn: the request before this one has not taken effect yet: send that again, then this");
}
absl::Status SessionFull() {
  return absl::ResourceExhaustedError(
      "cairn: the session has too many cached responses: acknowledge them with cairn-answered");
}
absl::Status SessionExists() { return absl::AlreadyExistsError("cairn: there is such a session already"); }
absl::Status TooManySessions() { return absl::ResourceExhaustedError("cairn: too many sessions are open"); }

absl::Status UndecodableTxn() {
  return absl::InvalidArgumentError("the body of the transaction cannot be decoded");
}

bool IsSessionError(const absl::Status& status) {
  return !status.ok() && (status == SessionNotFound() || status == SequenceAcknowledged() ||
                          status == SequenceOutOfOrder() || status == SessionFull());
}

absl::Status LoadingFromEtcd() {
  return absl::UnavailableError(
      "etcdserver: this cluster has not loaded etcd's data: see `cairnctl migrate status`");
}
absl::Status MemberDoesNotFollow() {
  return absl::UnavailableError(
      "etcdserver: this cluster follows etcd: start this member with --follow-etcd too");
}
absl::Status FollowerNotEmpty() {
  return absl::FailedPreconditionError(
      "--follow-etcd needs a new cluster, and this one has had keys, leases or users");
}
absl::Status FollowConflict() {
  return absl::AbortedError("the state of the migration has changed meanwhile");
}

absl::Status WouldBlock() {
  return absl::AbortedError("the read looks at more keys than it may: ask for a part of the range");
}

absl::Status QuotaNotFound() { return absl::NotFoundError("etcdserver: that prefix has no quota"); }

}  // namespace cairn::kv::errors
