#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "kv/client/client.h"

// The steps of an optimistic transaction: read a ReadSet, then write if it has not changed. Transact()
// (transaction.h) combines them for single keys.

namespace cairn::kv::client {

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

  // Takes the keys of a transaction's ranges.
  explicit ReadSet(pb::TxnResponse response);
  ReadSet() = default;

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
  // If `reread` is set and a guard fails, it gets the keys of these ranges, which saves the next attempt's
  // read.
  std::vector<pb::RequestOp> ranges = {};
  ReadSet* reread = nullptr;
};

// If the guards hold, runs `txn` with the write's operations appended to its success branch, and returns the
// response that `txn` alone would get. Otherwise nothing runs and the result is empty.
absl::StatusOr<std::optional<pb::TxnResponse>> TryWrite(Client& client, const GuardedWrite& write,
                                                        const CallOptions& call,
                                                        const pb::TxnRequest& txn = {});

// Paces the attempts of one writer. Its pauses shrink from conflict to conflict, so the writer that has
// waited longest tries most often. Pauses that grow would starve it. Not thread-safe.
class ConflictBackoff {
 public:
  explicit ConflictBackoff(std::chrono::milliseconds timeout);

  // Call after each conflict. Returns whether it has paused, or Unavailable once the timeout has passed.
  absl::StatusOr<bool> Pause();
  // The time since the last attempt was no part of it.
  void Restart() { attempt_began_ = std::chrono::steady_clock::now(); }

 private:
  SteadyTime attempt_began_ = std::chrono::steady_clock::now();
  const SteadyTime deadline_;
  int conflicts_ = 0;
  Rng rng_;
};

// Repeats `attempt` while it returns false, which reports a conflict. Unavailable after the call's timeout.
absl::Status RetryConflicts(const CallOptions& call, absl::FunctionRef<absl::StatusOr<bool>()> attempt);

}  // namespace cairn::kv::client
