#include "kv/client/queue_keys.h"

#include <algorithm>

#include "kv/client/failure.h"
#include "raft/base/status.h"

namespace cairn::kv::client {
namespace {

// Deletes the key if it has that create revision, and otherwise reads it. Even with 0, which deletes nothing,
// it is a write: the client's write session then rejects a delayed join that the read would miss.
pb::TxnRequest DeleteOrRead(const std::string& key, std::int64_t created) {
  pb::TxnRequest txn;
  pb::Compare& compare = *txn.add_compare();
  compare.set_key(key);
  compare.set_target(pb::Compare::CREATE);
  compare.set_result(pb::Compare::EQUAL);
  compare.set_create_revision(created);
  txn.add_success()->mutable_request_delete_range()->set_key(key);
  pb::RangeRequest& range = *txn.add_failure()->mutable_request_range();
  range.set_key(key);
  range.set_keys_only(true);
  return txn;
}

// The create revision of the key that DeleteOrRead() has left, or 0.
std::int64_t RemainingKey(const pb::TxnResponse& response) {
  if (response.succeeded() || response.responses().empty()) return 0;
  const pb::RangeResponse& range = response.responses(0).response_range();
  return range.kvs().empty() ? 0 : range.kvs(0).create_revision();
}

}  // namespace

QueueKeys::~QueueKeys() {
  Stop();
  if (thread_.joinable()) thread_.join();
}

void QueueKeys::Stop() {
  const absl::MutexLock lock(&mu_);
  stopped_ = true;
}

absl::Status QueueKeys::Join(const std::string& key, const CallOptions& options, Create create) {
  std::optional<Entry> entry = Borrow(key, absl::FromChrono(options.timeout));
  if (!entry) return absl::DeadlineExceededError("an earlier request for the same key got no response");
  absl::Status status = DeleteAbandoned(key, *entry, options);
  if (status.ok()) {
    const absl::StatusOr<std::int64_t> created = create();
    status = created.status();
    entry->joined = created.value_or(entry->joined);
    // DataLoss: the transaction was applied, but its response is malformed.
    entry->in_doubt = OutcomeOf(status) == Outcome::kUnknown || absl::IsDataLoss(status);
  }
  GiveBack(key, *entry);
  return status;
}

absl::Status QueueKeys::Leave(const std::string& key, std::int64_t created, const CallOptions& options) {
  // The other thread's calls have timeouts.
  Entry entry = Borrow(key, absl::InfiniteDuration()).value_or(Entry());
  if (entry.joined == created) entry.joined = 0;
  entry.abandoned = std::max(entry.abandoned, created);  // The older of two is gone already.
  absl::Status status = DeleteAbandoned(key, entry, options);
  GiveBack(key, entry);
  return status;
}

absl::Status QueueKeys::DeleteAbandoned(const std::string& key, Entry& entry, const CallOptions& options) {
  while (entry.needs_deletion()) {
    CAIRN_ASSIGN_OR_RETURN(const pb::TxnResponse response,
                           kv_.RepeatableTxn(DeleteOrRead(key, entry.abandoned), options));
    const std::int64_t remaining = RemainingKey(response);
    entry.abandoned = entry.in_doubt && remaining != entry.joined ? remaining : 0;
    entry.in_doubt = false;
  }
  return absl::OkStatus();
}

std::optional<QueueKeys::Entry> QueueKeys::Borrow(const std::string& key, absl::Duration timeout) {
  const absl::MutexLock lock(&mu_);
  const auto is_free = [&]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    const auto found = entries_.find(key);
    return found == entries_.end() || !found->second.borrowed;
  };
  if (!mu_.AwaitWithTimeout(absl::Condition(&is_free), timeout)) return std::nullopt;
  Entry& entry = entries_[key];
  entry.borrowed = true;
  return entry;
}

void QueueKeys::GiveBack(const std::string& key, const Entry& entry) {
  const absl::MutexLock lock(&mu_);
  (entries_[key] = entry).borrowed = false;
  if (!entry.needs_deletion()) {
    to_delete_.erase(key);
    if (entry.joined == 0) entries_.erase(key);
    return;
  }
  to_delete_.insert(key);
  if (!stopped_ && !thread_.joinable()) thread_ = std::thread([this] { RetryDeletions(); });
}

std::optional<std::string> QueueKeys::AwaitAbandoned(const std::string& last,
                                                     std::chrono::milliseconds pause) {
  const absl::MutexLock lock(&mu_);
  mu_.AwaitWithTimeout(absl::Condition(&stopped_), absl::FromChrono(pause));
  const auto has_work = [this]()
                            ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) { return stopped_ || !to_delete_.empty(); };
  mu_.Await(absl::Condition(&has_work));
  if (stopped_) return std::nullopt;
  const auto next = to_delete_.upper_bound(last);
  return next == to_delete_.end() ? *to_delete_.begin() : *next;
}

void QueueKeys::RetryDeletions() {
  // An error such as "permission denied" comes at once, and may last.
  Backoff backoff({.first = std::chrono::milliseconds(25), .last = std::chrono::seconds(2)}, /*seed=*/0);
  std::optional<std::string> key = "";
  while ((key = AwaitAbandoned(*key, backoff.Next()))) {
    if (Leave(*key, 0, retry_).ok()) backoff.Reset();
  }
}

}  // namespace cairn::kv::client
