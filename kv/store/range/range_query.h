#pragma once

#include <absl/status/status.h>

#include <cstddef>
#include <string>

#include "kv/model/message_writer.h"
#include "kv/model/revision.h"
#include "kv/store/key_budget.h"
#include "kv/store/response/response_memory.h"
#include "kv/store/view.h"
#include "proto/etcd/rpc_fwd.h"

namespace cairn::kv {

// Returns etcd's OutOfRange errors for a compacted or future revision. 0 means the current one.
absl::Status CheckReadable(Revision revision, Revision current, Revision compacted);

// The sort limit of a range in a session. Whether the sort exceeds `bytes` is replicated state, so every
// member measures it regardless of its free memory.
struct ReplicatedSort {
  std::size_t bytes = 0;
  bool exceeded = false;
};

struct RangeLimits {
  std::size_t max_bytes;  // Limits the response, and also the sort if the reservation is not counted.
  KeyBudget& budget;
  ResponseReservation& reservation;  // Accounts for the response. A sort that exceeds its memory uses a file.
  ReplicatedSort* replicated = nullptr;
};

// Executes a unary Range at the request's revision, or else at `now`, and appends a RangeResponse without
// header. Returns ResourceExhausted above `limits.max_bytes` or, unless `limits.replicated` is set, when the
// reservation fails. Returns errors::WouldBlock() if the budget is exhausted. REQUIRES: the request is
// validated and its revision is readable.
absl::Status AppendRange(const View& view, const etcdserverpb::RangeRequest& request, RevisionId now,
                         const RangeLimits& limits, MessageWriter& out);

// An encoded ResponseHeader with only a revision, for the responses inside a transaction.
std::string InnerHeader(Revision revision);

}  // namespace cairn::kv
