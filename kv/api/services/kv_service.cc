#include "kv/api/services/kv_service.h"

#include <algorithm>
#include <utility>

#include "etcd/rpc.pb.h"
#include "kv/api/protocol/errors.h"
#include "kv/api/services/response_space.h"
#include "kv/api/services/results.h"
#include "kv/api/services/space_check.h"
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

// What a poller reads itself. More is done on the workers, so that the other calls of the poller, and the
// streams of the other members, need not wait.
constexpr ReadLimits kOnPoller = {.max_bytes = kLargeAnswer, .max_keys = 512, .in_memory = true};

absl::StatusOr<ReadAnswer> ReadFrom(Reader& reader, const RangeRequest& request, const ReadLimits& limits) {
  return reader.Range(request, limits);
}
absl::StatusOr<ReadAnswer> ReadFrom(Reader& reader, const TxnRequest& request, const ReadLimits& limits) {
  return reader.ReadOnlyTxn(request, limits);
}

// On a worker. The result's status is an error if there was no space for the response.
template <class Request>
absl::StatusOr<KvResult> ReadWhole(Backend& backend, const Request& request, const std::atomic<bool>& gone) {
  AnswerShare share(backend.answers);
  absl::StatusOr<ReadAnswer> answer =
      ReadFrom(backend.deps.reader, request,
               {.max_bytes = backend.options.max_response_bytes, .abandoned = &gone, .share = &share});
  if (!answer.ok() && share.failure().ok()) return answer.status();
  KvResult result = answer.ok() ? ResultOf(*std::move(answer)) : KvResult();
  result.status = share.Settle(result.body);
  if (!result.status.ok()) result.body.clear();
  result.share = std::move(share);
  return result;
}

template <class Request>
void AnswerOrWaitForSpace(UnaryCall& call) {
  if (!call.wait_status().ok() || call.result().status.ok()) return AnswerResult(call);
  call.OnWorker(
      call.backend().space_worker,
      [&request = call.parsed<Request>(), &gone = call.gone()](Backend& backend) {
        return ReadWhenThereIsSpace(backend, gone, [&] { return ReadWhole(backend, request, gone); });
      },
      &AnswerResult);
}

template <class Request>
void ReadOnWorker(UnaryCall& call, Worker& worker) {
  call.OnWorker(
      worker,
      [&request = call.parsed<Request>(), &gone = call.gone()](Backend& backend) {
        return ReadWhole(backend, request, gone);
      },
      &AnswerOrWaitForSpace<Request>);
}

// Of a read on the poller. Without memory for the response, it is read again where it can go to a file.
template <class Request>
void AnswerRead(UnaryCall& call, const absl::StatusOr<ReadAnswer>& answer, Worker& worker) {
  if (!answer.ok()) return call.Refuse(answer.status());
  if (!call.MaybeHold(SizeOf(answer->body))) return ReadOnWorker<Request>(call, worker);
  call.Answer(answer->revision, answer->body);
}

void ReadRange(UnaryCall& call) {
  const auto& request = call.parsed<RangeRequest>();
  if (call.Denied([&request](const auth::Rights& rights) { return rights.Allows(request); })) return;
  Backend& backend = call.backend();
  // One key is as fast as it gets, however large its value is.
  const bool one_key = request.range_end().empty();
  ReadLimits limits = kOnPoller;
  if (one_key) limits.max_bytes = backend.options.max_response_bytes;
  const absl::StatusOr<ReadAnswer> answer = backend.deps.reader.Range(request, limits);
  Worker& worker = one_key ? backend.key_worker : backend.range_worker;
  if (one_key ? answer.status() == errors::TooMuchForNow() : IsTooMuch(answer.status())) {
    return ReadOnWorker<RangeRequest>(call, worker);
  }
  AnswerRead<RangeRequest>(call, answer, worker);
}

void ReadTxn(UnaryCall& call) {
  const auto& request = call.parsed<TxnRequest>();
  const auto readable = [&request](const auth::Rights& rights) {
    std::vector<LeaseId> no_leases;
    return rights.Allows(request, no_leases);
  };
  if (call.Denied(readable)) return;
  Backend& backend = call.backend();
  const absl::StatusOr<ReadAnswer> answer = backend.deps.reader.ReadOnlyTxn(request, kOnPoller);
  if (IsTooMuch(answer.status())) return ReadOnWorker<TxnRequest>(call, backend.range_worker);
  AnswerRead<TxnRequest>(call, answer, backend.range_worker);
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
// happened, so such a write waits until there is space.
bool MayReturnMuch(const etcdserverpb::TxnRequest& txn) {  // NOLINT(misc-no-recursion): CheckTxn() bounds it.
  const auto much = [](const etcdserverpb::RequestOp& op) {  // NOLINT(misc-no-recursion)
    return op.has_request_range() || op.request_put().prev_kv() || op.request_delete_range().prev_kv() ||
           (op.has_request_txn() && MayReturnMuch(op.request_txn()));
  };
  return std::any_of(txn.success().begin(), txn.success().end(), much) ||
         std::any_of(txn.failure().begin(), txn.failure().end(), much);
}

template <CommandKind kKind>
void ProposeWhenThereIsSpace(UnaryCall& call, bool may_return_much) {
  if (!may_return_much || call.backend().answers.HasRoom()) return call.Propose(kKind);
  call.OnWorker(
      call.backend().write_space_worker,
      [&gone = call.gone()](Backend& backend) -> absl::StatusOr<KvResult> {
        CAIRN_RETURN_IF_ERROR(AwaitResponseSpace(backend, gone));
        return KvResult();
      },
      [](UnaryCall& waited) {
        if (!waited.RefusedAfterWait()) waited.Propose(kKind);
      });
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
  if (RefusedForSpace(call, *request)) return;
  ProposeWhenThereIsSpace<CommandKind::kPut>(call, request->prev_kv());
}

void ServeDeleteRange(UnaryCall& call) {
  const auto* request = call.Parse<DeleteRangeRequest>();
  if (request == nullptr) return;
  if (const absl::Status valid = CheckDeleteRange(*request); !valid.ok()) return call.Refuse(valid);
  ProposeWhenThereIsSpace<CommandKind::kDeleteRange>(call, request->prev_kv());
}

void ServeTxn(UnaryCall& call) {
  const auto* request = call.Parse<TxnRequest>();
  if (request == nullptr) return;
  const absl::Status valid = CheckTxn(*request, call.backend().options.max_txn_ops);
  if (!valid.ok()) return call.Refuse(valid);
  if (!IsReadOnly(*request)) {
    if (RefusedForSpace(call, *request)) return;
    return ProposeWhenThereIsSpace<CommandKind::kTxn>(call, MayReturnMuch(*request));
  }
  call.SetReadOnly();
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
