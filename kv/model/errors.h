#pragma once

#include <absl/status/status.h>

// The errors that etcd clients know, with etcd's exact codes and texts, because clients match on the text.
// absl::Status and gRPC use the same code numbers.
namespace cairn::kv::errors {

absl::Status EmptyKey();
absl::Status KeyNotFound();
absl::Status ValueProvided();
absl::Status LeaseProvided();
absl::Status TooManyOps();
absl::Status DuplicateKey();
absl::Status InvalidSortOption();
absl::Status RequestTooLarge();
absl::Status Compacted();
absl::Status FutureRevision();
absl::Status LeaseNotFound();
absl::Status LeaseExists();
absl::Status LeaseTtlTooLarge();
absl::Status NoSpace();
absl::Status NoLeader();
absl::Status NotLeader();
absl::Status BadLeaderTransferee();
absl::Status LeaderChanged();
absl::Status Stopped();
absl::Status Timeout();
absl::Status TimeoutLeaderFailure();   // The proposal predates the current leader's election.
absl::Status TimeoutConnectionLost();  // Leader or quorum was unreachable.
absl::Status TooManyRequests();        // UNKNOWN on the wire, as etcd sends it.
absl::Status Unhealthy();
absl::Status Corrupt();
absl::Status Quarantined();  // Not in etcd: this member's data is corrupt. Clients retry elsewhere.
absl::Status Stalled();      // Not in etcd: this member makes no progress. Clients retry elsewhere.
absl::Status CatchingUp();
absl::Status MemberNotFound();
absl::Status MemberUrlsInvalid();
absl::Status PeerUrlExists();
absl::Status NotEnoughStartedMembers();  // UNKNOWN on the wire, as etcd sends it.
absl::Status NotALearner();
absl::Status LearnerNotReady();
absl::Status TooManyLearners();
absl::Status NotSupportedForLearner();

// --- Session errors, not in etcd (docs/applications/sessions.md). This attempt had no effect; an earlier
// attempt with the same sequence number may have. ---

absl::Status SessionNotFound();
absl::Status SequenceAcknowledged();
absl::Status SequenceOutOfOrder();
absl::Status SessionFull();
absl::Status SessionExists();
absl::Status TooManySessions();
absl::Status UndecodableTxn();  // Of the applier. No transaction of a client gets that far.
bool IsSessionError(const absl::Status& status);

// --- Following etcd ---

absl::Status LoadingFromEtcd();
absl::Status MemberDoesNotFollow();
absl::Status FollowerNotEmpty();
absl::Status FollowConflict();  // The state has changed since the command was made.

// --- Internal ---

// A read exceeded ReadLimits::max_keys, needed the disk despite ReadLimits::in_memory, or was cancelled. The
// caller may retry on a thread that can block. Distinct from every other read error.
absl::Status WouldBlock();

absl::Status QuotaNotFound();

}  // namespace cairn::kv::errors
