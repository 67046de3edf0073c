#include "kv/client/transaction.h"

#include <absl/strings/escaping.h>
#include <fmt/format.h>

#include <list>
#include <utility>

#include "kv/client/key_turns.h"
#include "raft/base/status.h"

namespace cairn::kv::client {

Transaction::Transaction(Client& client, const CallOptions& call, const std::vector<std::string>& keys,
                         const ReadSet& found)
    : client_(client), call_(call), revision_(found.revision()) {
  for (const std::string& key : keys) reads_[key] = found.At(key);
}

std::optional<std::string> Transaction::Get(const std::string& key) {
  if (const auto written = writes_.find(key); written != writes_.end()) {
    if (!written->second.has_request_put()) return std::nullopt;
    return written->second.request_put().value();
  }
  const auto read = reads_.find(key);
  if (read == reads_.end()) {
    failure_.Update(absl::InvalidArgumentError(fmt::format(
        "the key '{}' was not named to Transact(); name it, or use Fetch()", absl::Utf8SafeCEscape(key))));
  }
  if (read == reads_.end() || read->second.mod_revision() == 0) return std::nullopt;
  return read->second.value();
}

absl::StatusOr<std::optional<std::string>> Transaction::Fetch(const std::string& key) {
  if (writes_.contains(key) || reads_.contains(key)) return Get(key);
  pb::RangeRequest request;
  request.set_key(key);
  request.set_revision(revision_);
  absl::StatusOr<pb::RangeResponse> found = client_.kv().Get(request, call_);
  failure_.Update(found.status());
  CAIRN_RETURN_IF_ERROR(found.status());
  if (revision_ == 0) revision_ = found->header().revision();
  reads_[key] = found->kvs().empty() ? mvccpb::KeyValue() : std::move(*found->mutable_kvs(0));
  return Get(key);
}

void Transaction::Put(const std::string& key, const std::string& value, std::int64_t lease) {
  writes_[key] = PutOp(key, value, lease);
}

void Transaction::Delete(const std::string& key) { writes_[key] = DeleteOp(key); }

void Transaction::Require(pb::Compare condition) { *conditions_.add_compare() = std::move(condition); }

// The attempts of one Transact().
class TransactionRun {
 public:
  TransactionRun(Client& client, const std::vector<std::string>& keys, const CallOptions& call)
      : client_(client),
        keys_(keys),
        call_(call),
        deadline_(std::chrono::steady_clock::now() + Bounded(call.timeout)),
        backoff_(call.timeout) {
    for (const std::string& key : keys) ranges_.push_back(GetOp(key));
  }

  absl::StatusOr<std::int64_t> Run(absl::FunctionRef<absl::Status(Transaction&)> function) {
    for (bool must_read = true;;) {
      if (must_read) CAIRN_RETURN_IF_ERROR(Read());
      Transaction transaction(client_, call_, keys_, found_);
      const absl::Status status = function(transaction);
      // The revision of a Fetch() has been compacted.
      if (absl::IsOutOfRange(transaction.failure_)) {
        CAIRN_RETURN_IF_ERROR(backoff_.Pause().status());
        must_read = true;
        continue;
      }
      CAIRN_RETURN_IF_ERROR(transaction.failure_);
      CAIRN_RETURN_IF_ERROR(status);
      if (transaction.writes_.empty() && transaction.conditions_.compare().empty())
        return transaction.revision_;
      CAIRN_ASSIGN_OR_RETURN(must_read, TakeTurns(transaction));
      if (must_read) continue;
      CAIRN_ASSIGN_OR_RETURN(const std::optional<pb::TxnResponse> response, Commit(transaction));
      if (response && response->succeeded()) return response->header().revision();
      if (response) return absl::FailedPreconditionError("a condition of the transaction does not hold");
      CAIRN_ASSIGN_OR_RETURN(must_read, backoff_.Pause());
      must_read = must_read || found_.revision() == 0;
    }
  }

 private:
  // Without keys there is no revision yet, and the first Fetch() chooses it.
  absl::Status Read() {
    found_ = {};
    if (keys_.empty()) return absl::OkStatus();
    CAIRN_ASSIGN_OR_RETURN(found_, ReadSet::Read(client_, ranges_, call_));
    return absl::OkStatus();
  }

  // Of the threads that change one key, all but one would conflict. Turns are taken once and in the order of
  // the keys, so that they cannot deadlock. Returns whether it has waited, which makes the values obsolete.
  absl::StatusOr<bool> TakeTurns(const Transaction& transaction) {
    if (std::exchange(has_turns_, true)) return false;
    bool has_waited = false;
    for (const auto& [key, op] : transaction.writes_) {
      if (!transaction.reads_.contains(key)) continue;
      const KeyTurns::Turn& turn = turns_.emplace_back(client_.write_turns(), key);
      if (turn.is_due()) continue;
      has_waited = true;
      if (!turn.Await(
              std::chrono::ceil<std::chrono::milliseconds>(deadline_ - std::chrono::steady_clock::now())))
        return absl::UnavailableError("waited for this client's other writers until the timeout; try again");
    }
    if (has_waited) backoff_.Restart();
    return has_waited;
  }

  // Empty after a conflict, which also renews `found_`, unless the values are too large for a session to
  // store.
  absl::StatusOr<std::optional<pb::TxnResponse>> Commit(const Transaction& transaction) {
    constexpr std::size_t kMaxRereadBytes = 512;
    GuardedWrite write;
    std::size_t bytes = 0;
    for (const auto& [key, kv] : transaction.reads_) {
      write.guards.push_back(ModifiedAt(key, kv.mod_revision()));
      bytes += key.size() + kv.value().size();
    }
    for (const auto& [key, op] : transaction.writes_) write.ops.push_back(op);
    found_ = {};
    if (bytes <= kMaxRereadBytes && !keys_.empty()) {
      write.ranges = ranges_;
      write.reread = &found_;
    }
    return TryWrite(client_, write, call_, transaction.conditions_);
  }

  Client& client_;
  const std::vector<std::string>& keys_;
  const CallOptions& call_;
  const SteadyTime deadline_;
  ConflictBackoff backoff_;
  std::vector<pb::RequestOp> ranges_;
  ReadSet found_;
  bool has_turns_ = false;
  std::list<KeyTurns::Turn> turns_;
};

absl::StatusOr<std::int64_t> Transact(Client& client, const std::vector<std::string>& keys,
                                      absl::FunctionRef<absl::Status(Transaction&)> function,
                                      const CallOptions& call) {
  return TransactionRun(client, keys, call).Run(function);
}

}  // namespace cairn::kv::client
