#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "kv/client/client.h"

// Optimistic transactions, as the recipes use them: read a ReadSet, then write if it has not changed.

namespace cairn::kv::client::recipes {

// Escapes '/' and '%', so that no name's keys lie below another name's.
std::string EscapeName(std::string_view name);
// `prefix` and a zero-padded number, so that keys sort by number.
std::string NumberedKey(std::string_view prefix, std::int64_t number);

pb::RequestOp GetOp(const std::string& key, const std::string& range_end = {});
pb::RequestOp GetPrefixOp(const std::string& prefix);
pb::RequestOp PutOp(const std::string& key, const std::string& value, std::int64_t lease = 0);
pb::RequestOp DeleteOp(const std::string& key, const std::string& range_end = {});
// Revision 0 stands for a key that does not exist.
pb::Compare ModifiedAt(const std::string& key, std::int64_t revision);

// The keys that one linearizable read found.
class ReadSet {
 public:
  static absl::StatusOr<ReadSet> Read(Client& client, const std::vector<pb::RequestOp>& ranges,
                                      const CallOptions& call);

  std::int64_t revision() const { return revision_; }
  bool Has(const std::string& key) const { return keys_.contains(key); }
  // An empty message if the key is missing.
  const mvccpb::KeyValue& At(const std::string& key) const;
  // 0 if the key is missing; DataLoss if its value is not a counter.
  absl::StatusOr<std::int64_t> Number(const std::string& key) const;
  // In key order, without the prefix.
  std::vector<std::string> NamesBelow(const std::string& prefix) const;
  pb::Compare Unchanged(const std::string& key) const { return ModifiedAt(key, At(key).mod_revision()); }

 private:
  std::int64_t revision_ = 0;
  std::map<std::string, mvccpb::KeyValue> keys_;
};

struct GuardedWrite {
  std::vector<pb::Compare> guards = {};
  std::vector<pb::RequestOp> ops = {};
};

// If the guards hold, runs `txn` with the write's operations appended to its success branch, and returns the
// response that `txn` alone would get. Otherwise nothing runs and the result is empty.
absl::StatusOr<std::optional<pb::TxnResponse>> TryWrite(Client& client, const GuardedWrite& write,
                                                        const CallOptions& call,
                                                        const pb::TxnRequest& txn = {});

// Repeats `attempt` while it returns false, which reports a conflict. Unavailable after the call's timeout.
absl::Status RetryConflicts(const CallOptions& call, absl::FunctionRef<absl::StatusOr<bool>()> attempt);

// Whether a call that is safe to repeat may succeed later: after an outage, a timeout or overload.
bool IsTransient(const absl::Status& status);

// If a read of `count` items was rejected as too large and can be smaller, halves `count` and returns true.
bool HalveIfTooLarge(const absl::Status& status, std::int64_t& count);

}  // namespace cairn::kv::client::recipes
