#pragma once

#include "kv/client/call.h"

namespace cairn::kv::client {

// Keys and values. Requests and answers are those of the API (proto/etcd/rpc.proto). Thread-safe.
class Kv {
 public:
  // A piece of an answer; an error ends it.
  using TakePiece = absl::FunctionRef<absl::Status(const pb::RangeResponse& piece)>;

  explicit Kv(Caller& caller) : caller_(caller) {}  // `caller` must outlive it.

  absl::StatusOr<pb::RangeResponse> Get(const pb::RangeRequest& request, const CallOptions& options = {});
  // The error of a write says by OutcomeOf() whether it may have happened.
  absl::StatusOr<pb::PutResponse> Put(const pb::PutRequest& request, const CallOptions& options = {});
  absl::StatusOr<pb::DeleteRangeResponse> Delete(const pb::DeleteRangeRequest& request,
                                                 const CallOptions& options = {});
  // A transaction that only reads is retried like a read.
  absl::StatusOr<pb::TxnResponse> Txn(const pb::TxnRequest& request, const CallOptions& options = {});
  // For one whose comparisons see to it that nothing is done twice: it is asked for again even of a
  // cluster without sessions. With one, a copy that comes late cannot undo what the caller did next.
  absl::StatusOr<pb::TxnResponse> RepeatableTxn(const pb::TxnRequest& request,
                                                const CallOptions& options = {});
  absl::StatusOr<pb::CompactionResponse> Compact(const pb::CompactionRequest& request,
                                                 const CallOptions& options = {});

  // Get() for a result of any size, which cairn offers and etcd 3.6 does not: `take` is lent one piece after
  // the other, and merged they are the whole answer; its header, `more` and `count` are in the last. The time
  // in `options` is that for which the node may say nothing, not that of the whole. Another node is asked
  // only before the first piece: an answer that breaks off later is an error (kAborted), and what came is not
  // all.
  absl::Status Stream(const pb::RangeRequest& request, const CallOptions& options, TakePiece take);

  // From one endpoint and no other.
  absl::StatusOr<pb::RangeResponse> GetAt(std::size_t endpoint, const pb::RangeRequest& request,
                                          const CallOptions& options = {});

 private:
  Caller& caller_;
};

// The end of the range of all keys with `prefix`: the prefix with its last byte raised; one zero byte, which
// means no end, if there is no such key.
std::string PrefixEnd(std::string_view prefix);

// Whether nothing in the transaction can write, in either branch, nested ones included.
bool IsReadOnly(const pb::TxnRequest& request);

}  // namespace cairn::kv::client
