#include "kv/api/services/hidden_history.h"

#include "kv/model/errors.h"
#include "raft/base/status.h"

namespace cairn::kv::api {

Revision HiddenThrough(const Backend& backend, const CallerIdentity& caller, const KeyRange& range) {
  const Revision hidden = backend.deps.prefix_quotas()->HiddenThrough(range);
  return hidden == Revision{0} || backend.access.Check(caller, AccessLevel::kRoot).ok() ? Revision{0}
                                                                                        : hidden;
}

absl::Status CheckVisible(const Backend& backend, const CallerIdentity& caller,
                          const etcdserverpb::RangeRequest& request) {
  if (request.revision() <= 0) return absl::OkStatus();
  // The prefix is empty after the last hidden revision, so a read at that one shows nothing.
  const Revision hidden =
      HiddenThrough(backend, caller, KeyRange::FromRequest(request.key(), request.range_end()));
  return Revision{request.revision()} < hidden ? errors::Compacted() : absl::OkStatus();
}

// NOLINTNEXTLINE(misc-no-recursion): protobuf's parser bounds the depth.
absl::Status CheckVisible(const Backend& backend, const CallerIdentity& caller,
                          const etcdserverpb::TxnRequest& request) {
  for (const auto* branch : {&request.success(), &request.failure()}) {
    for (const etcdserverpb::RequestOp& op : *branch) {
      if (op.has_request_range()) CAIRN_RETURN_IF_ERROR(CheckVisible(backend, caller, op.request_range()));
      if (op.has_request_txn()) CAIRN_RETURN_IF_ERROR(CheckVisible(backend, caller, op.request_txn()));
    }
  }
  return absl::OkStatus();
}

}  // namespace cairn::kv::api
