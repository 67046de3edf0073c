#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <optional>

#include "kv/api/rpc/server_call.h"
#include "kv/api/services/concurrency/queue_key.h"
#include "kv/api/services/internal_request.h"
#include "kv/model/revision.h"

namespace cairn::kv::api {

// What a Lock or Campaign call would leave behind if it failed now.
struct QueueLeftovers {
  std::optional<LeaseId> granted;   // The lease that the call granted.
  std::optional<QueueKey> key;      // Set once the call joins.
  std::optional<Revision> created;  // Set if the call created the key, and it may still exist.
  bool in_doubt = false;            // A join had an unknown outcome, and may have created the key.
};

// Removes a failed call's leftovers, and finishes the call.
//
// The call finishes after the first attempt, or before it if the member has no leader. Further attempts
// follow until one has a result or the member stops. The call counts as a stream meanwhile, which bounds the
// number of cleanups.
//
// By then the client may have got the lock with the same lease, and so the same key, through another member.
// A key is therefore deleted only while nobody can hold it:
//   1. The call created it, and it has not been written since. A call that finds its key writes it before it
//      succeeds (queue_call.cc).
//   2. An older key is ahead of it.
//
// Poller thread only. Its arguments must outlive it.
class QueueCleanup {
 public:
  QueueCleanup(ServerCall& call, InternalRequest& internal, QueueLeftovers& leftovers)
      : call_(call), internal_(internal), leftovers_(leftovers) {}

  // REQUIRES: called once, while no internal request is pending.
  void Start(const absl::Status& call_status);

 private:
  void RemoveNext();
  void RevokeLease();
  void OnKeyRead(const absl::StatusOr<etcdserverpb::TxnResponse>& response);
  void ProposeDeletion(const etcdserverpb::TxnRequest& txn, InternalRequest::Next next);
  // Starts another attempt and returns true, if Raft gave no result.
  [[nodiscard]] bool MaybeRetry(const absl::Status& status);
  void FinishCall();

  ServerCall& call_;
  InternalRequest& internal_;
  QueueLeftovers& leftovers_;
  absl::Status call_status_;
};

}  // namespace cairn::kv::api
