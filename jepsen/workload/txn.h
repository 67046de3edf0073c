#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "jepsen/workload/load_client.h"
#include "kv/client/proto.h"

namespace cairn::jepsen {

namespace pb = kv::client::pb;

// Optimistic transactions in two requests: read the keys, then write if they are unchanged.

// The keys as read. An absent key has version 0.
using ReadSet = std::map<std::string, mvccpb::KeyValue>;

// Reads the keys atomically. An error is a definite failure, since nothing was written.
absl::StatusOr<ReadSet> ReadKeys(LoadClient& client, const std::vector<std::string>& keys);

// A transaction with no operations yet, conditional on the mod revisions in `seen`.
pb::TxnRequest IfUnchanged(const ReadSet& seen);

// Returns Aborted, a definite failure, if the condition does not hold.
absl::StatusOr<pb::TxnResponse> Commit(LoadClient& client, const pb::TxnRequest& request);

// Parses an integer. A corrupt value becomes -1, which no workload writes, so the checkers report it.
std::int64_t NumberIn(const std::string& text);

// Maps Aborted to OK, so that a conflict causes no back-off.
absl::Status UnlessAborted(const absl::Status& status);

}  // namespace cairn::jepsen
