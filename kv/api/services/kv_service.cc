#include "kv/api/services/kv_service.h"

#include <algorithm>
#include <utility>

#include "etcd/rpc.pb.h"
#include "kv/api/rpc/errors.h"
#include "kv/api/rpc/results.h"
#include "kv/api/services/space_check.h"
#include "kv/apply/space_cost.h"
#include "kv/apply/validate.h"
#include "kv/model/errors.h"
#include "raft/base/status.h"

namespace cairn::kv::api {
namespace {

using etcdserverpb::CompactionRequest;
using etcdserverpb::DeleteRangeRequest;
using etcdserverpb::PutRequest;
using etcdserverpb::RangeRequest;
using etcdserverpb::TxnRequest;

// The common end of both kinds of reads.
void AnswerRead(UnaryCall& call, absl::StatusOr<ReadAnswer> answer) {
  if (!answer.ok()) return call.Refuse(answer.status());
  // Only now is the size known: clients that do not take large answers must not stop small ones.
  if (!call.MaybeHold(SizeOf(answer->body))) return call.Refuse(errors::TooManyRequests());
  call.Answer(answer->revision, answer->body);
}

// What a poller reads itself. More is done on the workers, so that the other calls of the poller, and the
// streams of the other members, need not wait.
constexpr ReadLimits kOnPoller = {.max_bytes = kLargeAnswer, .max_keys = 512, .in_memory = true};

ReadLimits MostOf(const Backend& backend) { return {.max_bytes = backend.options.max_response_bytes}; }

template <class Read>
void ReadOnWorker(UnaryCall& call, Worker& worker, Read read) {
  call.OnWorker(
      worker,
      [read, &gone = call.gone()](Backend& backend) -> absl::StatusOr<KvResult> {
        ReadLimits limits = MostOf(backend);
        limits.abandoned = &gone;
        AnswerShare share(backend.answers);
        limits.share = &share;
        CAIRN_ASSIGN_OR_RETURN(ReadAnswer answer, read(backend.deps.reader, limits));
        KvResult result = ResultOf(std::move(answer));
        result.share = std::move(share);
        return result;
      },
      &AnswerResult);
}

void ReadRange(UnaryCall& call) {
  const auto& request = call.parsed<RangeRequest>();
  if (call.Denied([&request](const auth::Rights& rights) { return rights.Allows(request); })) return;
  const auto read = [&request](Reader& reader, const ReadLimits& limits) {
    return reader.Range(request, limits);
  };
  Backend& backend = call.backend();
  // One key is as fast as it gets, however large its value is.
  const bool one_key = request.range_end().empty();
  ReadLimits limits = kOnPoller;
  if (one_key) limits.max_bytes = MostOf(backend).max_bytes;
  absl::StatusOr<ReadAnswer> answer = read(backend.deps.reader, limits);
  if (one_key ? answer.status() == errors::TooMuchForNow() : IsTooMuch(answer.status())) {
    return ReadOnWorker(call, one_key ? backend.key_worker : backend.range_worker, read);
  }
  AnswerRead(call, std::move(answer));
}

void ReadTxn(UnaryCall& call) {
  const auto& request = call.parsed<TxnRequest>();
  const auto readable = [&request](const auth::Rights& rights) {
    std::vector<LeaseId> no_leases;
    return rights.Allows(request, no_leases);
  };
  if (call.Denied(readable)) return;
  const auto read = [&request](Reader& reader, const ReadLimits& limits) {
    return reader.ReadOnlyTxn(request, limits);
  };
  absl::StatusOr<ReadAnswer> answer = read(call.backend().deps.reader, kOnPoller);
  if (IsTooMuch(answer.status())) return ReadOnWorker(call, call.backend().range_worker, read);
  AnswerRead(call, std::move(answer));
}

// A compare-only transaction, which etcd answers from local state, is linearizable here: it has no range that
// asks for anything less.
bool IsSerializable(const TxnRequest& request) {
  bool any = false;
  for (const auto* ops : {&request.success(), &request.failure()}) {
    for (const etcdserverpb::RequestOp& op : *ops) {
      any = true;
      if (!op.request_range().serializable()) return false;
    }
  }
  return any;
}

// Whether the answer of a write may be as large as that of a read. It must be given once the write has
// happened, so such a write is admitted only when there is room.
bool MayReturnMuch(const etcdserverpb::TxnRequest& txn) {  // NOLINT(misc-no-recursion): CheckTxn() bounds it.
  const auto much = [](const etcdserverpb::RequestOp& op) {  // NOLINT(misc-no-recursion)
    return op.has_request_range() || op.request_put().prev_kv() || op.request_delete_range().prev_kv() ||
           (op.has_request_txn() && MayReturnMuch(op.request_txn()));
  };
  return std::any_of(txn.success().begin(), txn.success().end(), much) ||
         std::any_of(txn.failure().begin(), txn.failure().end(), much);
}

void ProposeIfRoom(UnaryCall& call, CommandKind kind, bool may_return_much) {
  if (may_return_much && call.backend().answers.full()) return call.Refuse(errors::TooManyRequests());
  call.Propose(kind);
}

// Compact(physical) is answered when the history is gone on this member, not only out of reach.
void WaitForRemoval(UnaryCall& call) {
  if (!call.wait_status().ok()) return call.Refuse(call.wait_status());
  if (!call.result().status.ok()) return call.Refuse(call.result().status);
  call.Wait([](UnaryCall& waited) {
    if (waited.RefusedAfterWait()) return;
    // The removal has no answer of its own; the compaction's has only a header.
    waited.Answer(waited.backend().deps.reader.current_revision(), {});
  });
  call.backend().deps.when_compacted(Revision{call.parsed<CompactionRequest>().revision()},
                                     [&call](absl::Status status) { call.Wake(std::move(status)); });
}

}  // namespace

void ServeRange(UnaryCall& call) {
  const auto* request = call.Parse<RangeRequest>();
  if (request == nullptr) return;
  if (const absl::Status valid = CheckRange(*request); !valid.ok()) return call.Refuse(valid);
  if (request->serializable()) return ReadRange(call);
  if (call.backend().IsLearner()) return call.Refuse(errors::NotSupportedForLearner());
  call.AfterReadBarrier([](UnaryCall& waited) {
    if (!waited.RefusedAfterWait()) ReadRange(waited);
  });
}

void ServePut(UnaryCall& call) {
  const auto* request = call.Parse<PutRequest>();
  if (request == nullptr) return;
  if (const absl::Status valid = CheckPut(*request); !valid.ok()) return call.Refuse(valid);
  if (RefusedForSpace(call, CostFor(call.backend(), call.caller(), *request))) return;
  ProposeIfRoom(call, CommandKind::kPut, request->prev_kv());
}

void ServeDeleteRange(UnaryCall& call) {
  const auto* request = call.Parse<DeleteRangeRequest>();
  if (request == nullptr) return;
  if (const absl::Status valid = CheckDeleteRange(*request); !valid.ok()) return call.Refuse(valid);
  ProposeIfRoom(call, CommandKind::kDeleteRange, request->prev_kv());
}

void ServeTxn(UnaryCall& call) {
  const auto* request = call.Parse<TxnRequest>();
  if (request == nullptr) return;
  const absl::Status valid = CheckTxn(*request, call.backend().options.max_txn_ops);
  if (!valid.ok()) return call.Refuse(valid);
  if (!IsReadOnly(*request)) {
    if (RefusedForSpace(call, CostFor(call.backend(), call.caller(), *request))) return;
    return ProposeIfRoom(call, CommandKind::kTxn, MayReturnMuch(*request));
  }
  if (IsSerializable(*request)) return ReadTxn(call);
  call.AfterReadBarrier([](UnaryCall& waited) {
    if (!waited.RefusedAfterWait()) ReadTxn(waited);
  });
}

void ServeCompact(UnaryCall& call) {
  const auto* request = call.Parse<CompactionRequest>();
  if (request == nullptr) return;
  if (const absl::Status valid = CheckCompact(*request); !valid.ok()) return call.Refuse(valid);
  if (request->physical() && call.backend().deps.when_compacted) {
    return call.ProposeThen(CommandKind::kCompact, &WaitForRemoval);
  }
  call.Propose(CommandKind::kCompact);
}

}  // namespace cairn::kv::api
