#pragma once

#include "kv/client/call.h"

namespace cairn::kv::client {

// The KV service, with the messages of proto/etcd/rpc.proto. Thread-safe.
class Kv {
 public:
  // Receives one chunk of a range. An error ends the stream.
  using TakePiece = absl::FunctionRef<absl::Status(const pb::RangeResponse& piece)>;

  explicit Kv(Caller& caller) : caller_(caller) {}  // `caller` must outlive it.

  absl::StatusOr<pb::RangeResponse> Get(const pb::RangeRequest& request, const CallOptions& options = {});
  // After a failed write, OutcomeOf() reports whether it may have been applied.
  absl::StatusOr<pb::PutResponse> Put(const pb::PutRequest& request, const CallOptions& options = {});
  absl::StatusOr<pb::DeleteRangeResponse> Delete(const pb::DeleteRangeRequest& request,
                                                 const CallOptions& options = {});
  // A transaction that only reads is retried like a read.
  absl::StatusOr<pb::TxnResponse> Txn(const pb::TxnRequest& request, const CallOptions& options = {});
  // For a transaction whose comparisons make it idempotent. It is retried even on a cluster without sessions.
  // With sessions, a delayed duplicate cannot undo the caller's later writes.
  absl::StatusOr<pb::TxnResponse> RepeatableTxn(const pb::TxnRequest& request,
                                                const CallOptions& options = {});
  absl::StatusOr<pb::CompactionResponse> Compact(const pb::CompactionRequest& request,
                                                 const CallOptions& options = {});

  // Like Get(), for a result of any size; etcd 3.6 does not support it. `take` gets the chunks in order, each
  // valid only during the call. The last has the header, `more` and `count`. The timeout applies to each
  // chunk. Fails over only before the first; a later break returns kAborted and leaves the result incomplete.
  absl::Status Stream(const pb::RangeRequest& request, const CallOptions& options, TakePiece take);

  // Reads all keys of a range in pages, at one revision, and returns the header of that revision. `take` may
  // move the keys out of a page. OutOfRange: the revision was compacted meanwhile.
  using TakePage = absl::FunctionRef<absl::Status(pb::RangeResponse& page)>;
  absl::StatusOr<pb::ResponseHeader> ReadPages(const std::string& key, const std::string& range_end,
                                               const CallOptions& options, TakePage take);
  // Returns all those keys in one message. It starts again if it meets a compaction.
  absl::StatusOr<pb::RangeResponse> List(const std::string& key, const std::string& range_end,
                                         const CallOptions& options = {});

  // Reads from one endpoint, without failover.
  absl::StatusOr<pb::RangeResponse> GetAt(std::size_t endpoint, const pb::RangeRequest& request,
                                          const CallOptions& options = {});

 private:
  Caller& caller_;
};

// The range end for all keys with `prefix`: the prefix with its last byte below 0xff incremented. If there is
// none, one zero byte, which means unbounded.
std::string PrefixEnd(std::string_view prefix);

// The cheapest linearizable read for a user who may read `key`. Its header has the current revision.
pb::RangeRequest RevisionRequest(const std::string& key);

// Whether nothing in the transaction can write, in either branch, nested ones included.
bool IsReadOnly(const pb::TxnRequest& request);

}  // namespace cairn::kv::client
