#pragma once

#include "kv/feature/etcd/takeover/source.h"
#include "kv/model/follow.h"

// The fence is a CORRUPT alarm, under which etcd rejects all writes and expires no lease. Each attempt uses
// another member ID, so a delayed removal cannot lift the fence of a later attempt. These functions block on
// etcd, and may run on any thread.
namespace cairn::kv::etcd::takeover {

// Raises the alarm of the current attempt.
absl::Status RaiseFence(Source& source, const FollowState& state);
// Checks that etcd rejects a write, and has accepted none after that revision.
absl::Status CheckFenced(Source& source, Revision final_revision);
// Removes the alarms of the attempts that were cancelled as of `state`.
absl::Status RemoveCancelledFences(Source& source, const FollowState& state);
// FailedPrecondition if etcd has an alarm that this cluster did not raise. Another cluster may have taken
// over, and in etcd 3.4 and 3.5 disarming NOSPACE lifts the fence too.
absl::Status CheckNoOtherAlarm(Source& source, const FollowState& state);
// The same for CORRUPT alone. A fenced etcd still serves the data of the day of its cut-over.
absl::Status CheckNoOtherFence(Source& source, const FollowState& state);

}  // namespace cairn::kv::etcd::takeover
