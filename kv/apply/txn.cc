#include <utility>
#include <vector>

#include "etcd/rpc.pb.h"
#include "kv/apply/prefix_quota.h"
#include "kv/apply/request.h"
#include "kv/apply/space_cost.h"
#include "kv/apply/validate.h"
#include "kv/model/errors.h"
#include "kv/store/compare.h"
#include "kv/store/range/range_query.h"
#include "raft/base/assert.h"
#include "raft/base/status.h"

// A transaction is applied in three passes: choose the branches, check their operations, execute them. The
// first two read the state before the transaction, so a rejection changes nothing.
namespace cairn::kv {
namespace {

using etcdserverpb::RequestOp;
using etcdserverpb::TxnRequest;
using Ops = google::protobuf::RepeatedPtrField<RequestOp>;

// Numbers of TxnResponse's and ResponseOp's fields.
constexpr std::uint32_t kHeader = 1;
constexpr std::uint32_t kSucceeded = 2;
constexpr std::uint32_t kResponses = 3;
constexpr std::uint32_t kResponseRange = 1;
constexpr std::uint32_t kResponsePut = 2;
constexpr std::uint32_t kResponseDeleteRange = 3;
constexpr std::uint32_t kResponseTxn = 4;

// The branches chosen by a transaction and by its nested transactions, in order.
struct Path {
  bool succeeded = false;
  std::vector<Path> nested;
};

const Ops& Branch(const TxnRequest& request, const Path& path) {
  return path.succeeded ? request.success() : request.failure();
}

PutFields FieldsOf(const etcdserverpb::PutRequest& put) {
  return {.key = put.key(),
          .value = put.value(),
          .lease = LeaseId{put.lease()},
          .prev_kv = put.prev_kv(),
          .ignore_value = put.ignore_value(),
          .ignore_lease = put.ignore_lease()};
}

absl::StatusOr<Path> ChoosePath(ApplyContext& context, const TxnRequest& request) {
  const Writer& writer = context.writer;
  context.operations.ranges += static_cast<std::uint64_t>(request.compare_size());
  Path path;
  KeyBudget unlimited = KeyBudget::Unlimited();
  CAIRN_ASSIGN_OR_RETURN(path.succeeded,
                         ComparesHold(writer.view(), request, writer.before_request(), unlimited));
  for (const RequestOp& op : Branch(request, path)) {
    if (!op.has_request_txn()) continue;
    CAIRN_ASSIGN_OR_RETURN(Path nested, ChoosePath(context, op.request_txn()));
    path.nested.push_back(std::move(nested));
  }
  return path;
}

absl::StatusOr<Rejection> CheckPath(const ApplyContext& context, const TxnRequest& request, const Path& path,
                                    PrefixQuotaCheck& quotas) {
  const Writer& writer = context.writer;
  auto nested = path.nested.begin();
  for (const RequestOp& op : Branch(request, path)) {
    Rejection rejection;
    if (op.has_request_range()) {
      // Checked even if no client waits here, so that all members reject the same transactions.
      rejection.status =
          CheckReadable(Revision{op.request_range().revision()}, writer.revision(), writer.compacted());
    } else if (op.has_request_put()) {
      CAIRN_ASSIGN_OR_RETURN(rejection, CheckPutAgainstState(writer, FieldsOf(op.request_put())));
      quotas.Add(FieldsOf(op.request_put()));
    } else if (op.has_request_delete_range() && op.request_delete_range().range_end().empty()) {
      quotas.AddDeletion(op.request_delete_range().key());
    } else if (op.has_request_txn()) {
      CAIRN_ASSIGN_OR_RETURN(rejection, CheckPath(context, op.request_txn(), *nested++, quotas));
    }
    if (!rejection.status.ok()) return rejection;
  }
  return Rejection{};
}

absl::Status ExecuteTxn(ApplyContext& context, const TxnRequest& request, const Path& path,
                        MessageWriter& out);

// A range changes nothing, so it is skipped unless a response is being built.
absl::Status ExecuteRange(ApplyContext& context, const etcdserverpb::RangeRequest& request,
                          MessageWriter& out) {
  if (!context.builds_response()) return absl::OkStatus();
  ++context.operations.ranges;
  out.Message(kHeader, InnerHeader(context.writer.visible_revision()));
  KeyBudget unlimited = KeyBudget::Unlimited();
  absl::Status status = AppendRange(context.writer.view(), request, context.writer.including_request(),
                                    {.max_bytes = context.max_response_bytes,
                                     .budget = unlimited,
                                     .reservation = context.reservation,
                                     .replicated = context.session_limit ? &*context.session_limit : nullptr},
                                    out);
  if (!absl::IsResourceExhausted(status)) return status;
  if (status != context.reservation.failure()) context.response_too_large = true;
  return absl::OkStatus();
}

absl::Status ExecuteOp(ApplyContext& context, const RequestOp& op, std::vector<Path>::const_iterator& nested,
                       MessageWriter& out) {
  MessageWriter response = context.NewBody();
  std::uint32_t kind = 0;
  if (op.has_request_range()) {
    kind = kResponseRange;
    CAIRN_RETURN_IF_ERROR(ExecuteRange(context, op.request_range(), response));
  } else if (op.has_request_put()) {
    kind = kResponsePut;
    CAIRN_RETURN_IF_ERROR(ExecutePut(context, FieldsOf(op.request_put()), response));
    response.Message(kHeader, InnerHeader(context.writer.visible_revision()));
  } else if (op.has_request_delete_range()) {
    kind = kResponseDeleteRange;
    const etcdserverpb::DeleteRangeRequest& request = op.request_delete_range();
    CAIRN_RETURN_IF_ERROR(
        ExecuteDeleteRange(context, request.key(), request.range_end(), request.prev_kv(), response));
    response.Message(kHeader, InnerHeader(context.writer.visible_revision()));
  } else {
    kind = kResponseTxn;
    response.Message(kHeader, std::string_view());  // etcd sends an empty header here.
    CAIRN_RETURN_IF_ERROR(ExecuteTxn(context, op.request_txn(), *nested++, response));
  }
  if (!context.builds_response()) return absl::OkStatus();
  MessageWriter wrapped = context.NewBody();
  wrapped.Message(kind, std::move(response));
  out.Message(kResponses, std::move(wrapped));
  context.reservation.Add(out, 0);
  if (out.bytes() > context.max_response_bytes) context.response_too_large = true;
  return absl::OkStatus();
}

absl::Status ExecuteTxn(ApplyContext& context, const TxnRequest& request, const Path& path,
                        MessageWriter& out) {
  out.Int(kSucceeded, path.succeeded ? 1 : 0);
  auto nested = path.nested.begin();
  for (const RequestOp& op : Branch(request, path)) {
    CAIRN_RETURN_IF_ERROR(ExecuteOp(context, op, nested, out));
    CAIRN_RETURN_IF_ERROR(context.writer.SplitIfLarge());
  }
  CAIRN_ASSERT(nested == path.nested.end(), "entry {} has skipped a nested transaction", context.index);
  return absl::OkStatus();
}

}  // namespace

// Applies all operations of the chosen branches at one revision, or none of them. The writer cannot undo a
// change, so every reason for a rejection must be found before ExecuteTxn(); one found later would leave half
// a transaction in the store. From then on only a failure of the store stops the transaction. If its response
// is too large, it still takes effect and the client is told so.
//
// As in etcd, nested comparisons see the state before the transaction, while an operation sees the changes of
// those before it.
absl::StatusOr<std::unique_ptr<KvResult>> ApplyTxn(ApplyContext& context, std::string_view body) {
  TxnRequest request;
  if (!request.ParseFromArray(body.data(), static_cast<int>(body.size()))) {
    return RejectedResult(context, errors::UndecodableTxn());
  }
  if (absl::Status status = CheckTxn(request, kAnyNumberOfOps);
      !status.ok() && !(context.allow_overlapping_writes && status == errors::DuplicateKey())) {
    return RejectedResult(context, std::move(status));
  }
  if (IsOutOfSpace(context.writer) && CostOf(request) > 0) {
    return RejectedResult(context, errors::NoSpace());
  }
  CAIRN_ASSIGN_OR_RETURN(const Path path, ChoosePath(context, request));
  context.CountOperations();  // etcd counts the comparisons and the branch as two groups.
  PrefixQuotaCheck quotas(context.writer);
  CAIRN_ASSIGN_OR_RETURN(Rejection rejection, CheckPath(context, request, path, quotas));
  if (rejection.status.ok() && !quotas.empty() && !IgnoresQuotas(context, body)) {
    CAIRN_ASSIGN_OR_RETURN(rejection, quotas.Decide());
  }
  if (!rejection.status.ok()) {
    return RejectedResult(context, std::move(rejection.status));
  }
  const Revision before = context.writer.revision();
  MessageWriter out = context.NewBody();
  CAIRN_RETURN_IF_ERROR(ExecuteTxn(context, request, path, out));
  CAIRN_ASSERT(context.writer.revision() == before, "the transaction of entry {} spans revisions {} to {}",
               context.index, Next(before), context.writer.visible_revision());
  return FinishResult(context, std::move(out));
}

}  // namespace cairn::kv
