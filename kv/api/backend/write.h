#pragma once

#include <absl/status/status.h>

#include <cstdint>
#include <string_view>

#include "etcd/rpc.pb.h"
#include "kv/api/async/task.h"
#include "kv/apply/space_cost.h"
#include "kv/model/command.h"
#include "kv/model/revision.h"

namespace cairn::kv::api {

class UnaryCall;

// A write before it is proposed, whichever call carries it. It refers to the parsed request.
struct Write {
  static Write Of(const etcdserverpb::PutRequest& put) {
    return {.kind = CommandKind::kPut, .put_cost = CostOf(put), .put = &put};
  }
  static Write Of(const etcdserverpb::DeleteRangeRequest& deletion) {
    return {.kind = CommandKind::kDeleteRange, .deletion = &deletion};
  }
  static Write Of(const etcdserverpb::TxnRequest& txn) {  // REQUIRES: CheckTxn() has accepted it.
    return {.kind = CommandKind::kTxn, .put_cost = CostOf(txn), .txn = &txn};
  }
  static Write Of(const etcdserverpb::RequestOp& op) {  // REQUIRES: it is one of these three.
    if (op.has_request_put()) return Of(op.request_put());
    return op.has_request_txn() ? Of(op.request_txn()) : Of(op.request_delete_range());
  }

  CommandKind kind;
  std::uint64_t put_cost = 0;  // As in kv/apply/space_cost.h.
  // At most one of these is set, and none for the grant of a lease.
  const etcdserverpb::PutRequest* put = nullptr;
  const etcdserverpb::DeleteRangeRequest* deletion = nullptr;
  const etcdserverpb::TxnRequest* txn = nullptr;
  LeaseId revoked = {};
};

// Lets a feature reject writes before they take space in the log. Called on the pollers.
class WritePolicy {
 public:
  // For unary calls. In a session, and so in a pipeline, only the applier recognizes a retry.
  virtual Task Check(UnaryCall& call, const Write& write) = 0;
  virtual void OnApplied(const absl::Status& result) = 0;  // Of a write that has passed Check().
  // For every request with a key, also reads and the commands of pipelines.
  virtual void OnRequest(std::string_view key, const absl::Status& result) = 0;

 protected:
  ~WritePolicy() = default;
};

}  // namespace cairn::kv::api
