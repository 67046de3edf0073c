#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/statusor.h>

#include <concepts>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <type_traits>
#include <vector>

#include "kv/client/guarded_write.h"

namespace cairn::kv::client {

// One attempt of Transact(). Its reads show the store at one revision, with its own writes on top. Nothing is
// written before the function returns. Not thread-safe.
class Transaction {
 public:
  // The value of a key that was named to Transact(), written or fetched. There is none if the key does not
  // exist. Any other key fails the transaction with InvalidArgument.
  std::optional<std::string> Get(const std::string& key);
  // The same for any key, such as one that another's value names. It may make a call; return its error.
  absl::StatusOr<std::optional<std::string>> Fetch(const std::string& key);

  // The key gets `lease`, or none.
  void Put(const std::string& key, const std::string& value, std::int64_t lease = 0);
  void Delete(const std::string& key);
  // Commits only if `condition` holds, such as Lock::StillHeld(). Otherwise the result is FailedPrecondition.
  void Require(pb::Compare condition);

 private:
  friend class TransactionRun;

  Transaction(Client& client, const CallOptions& call, const std::vector<std::string>& keys,
              const ReadSet& found);

  Client& client_;
  const CallOptions& call_;
  std::int64_t revision_;                          // Of the reads; 0 before the first.
  std::map<std::string, mvccpb::KeyValue> reads_;  // An empty message for a missing key.
  std::map<std::string, pb::RequestOp> writes_;
  pb::TxnRequest conditions_;
  absl::Status failure_;  // Of the first Get() or Fetch() that had one.
};

// Reads `keys`, calls `function`, and commits its writes if no key that it has read has changed. After a
// conflict it calls the function again with new values, so that should have no other effect. The threads of
// one client take turns at the keys that they change.
//
// Returns the revision of the commit, or that of the read if there was nothing to commit. Errors:
//   the function's own, after which nothing is written;
//   Unavailable, if conflicts last for `call.timeout`;
//   that of a call, each of which has the whole timeout. OutcomeOf() tells whether it may have committed.
absl::StatusOr<std::int64_t> Transact(Client& client, const std::vector<std::string>& keys,
                                      absl::FunctionRef<absl::Status(Transaction&)> function,
                                      const CallOptions& call = {});

// The same for a function that cannot fail.
template <std::invocable<Transaction&> Function>
  requires std::is_void_v<std::invoke_result_t<Function&, Transaction&>>
absl::StatusOr<std::int64_t> Transact(Client& client, const std::vector<std::string>& keys, Function function,
                                      const CallOptions& call = {}) {
  const auto without_error = [&](Transaction& transaction) {
    function(transaction);
    return absl::OkStatus();
  };
  return Transact(client, keys, without_error, call);
}

}  // namespace cairn::kv::client
