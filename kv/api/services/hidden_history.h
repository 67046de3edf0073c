#pragma once

#include <absl/status/status.h>

#include "etcd/rpc.pb.h"
#include "kv/api/backend/backend.h"
#include "kv/model/range.h"
#include "kv/model/revision.h"

// Keeps the history of a prefix's earlier tenant from everybody but root (PrefixQuota::hidden_through). To
// the others that history looks compacted, which every client can handle.
namespace cairn::kv::api {

// The last revision whose changes in `range` the caller must not see; 0 if there is none.
[[nodiscard]] Revision HiddenThrough(const Backend& backend, const CallerIdentity& caller,
                                     const KeyRange& range);

// These two fail with errors::Compacted() if the request reads a hidden state, in any branch.
absl::Status CheckVisible(const Backend& backend, const CallerIdentity& caller,
                          const etcdserverpb::RangeRequest& request);
absl::Status CheckVisible(const Backend& backend, const CallerIdentity& caller,
                          const etcdserverpb::TxnRequest& request);

}  // namespace cairn::kv::api
