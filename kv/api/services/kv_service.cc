// etcdserverpb.KV: requests are checked, then replicated as the client encoded them, or read.
#include <absl/functional/function_ref.h>
#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <thread>
#include <utility>

#include "etcd/rpc.pb.h"
#include "kv/api/backend/backend.h"
#include "kv/api/protocol/errors.h"
#include "kv/api/rpc/unary_call.h"
#include "kv/api/services/hidden_history.h"
#include "kv/api/services/results.h"
#include "kv/api/services/services.h"
#include "kv/api/services/write_path.h"
#include "kv/apply/kv_result.h"
#include "kv/apply/validate.h"
#include "kv/model/errors.h"
#include "raft/base/status.h"

namespace cairn::kv::api {
namespace {

// Retries `read`, as other responses free space, until its result has an OK status. Returns that status if
// there are no other responses or they do not drain.
absl::StatusOr<KvResult> ReadWhenThereIsSpace(Backend& backend, const std::atomic<bool>& cancelled,
                                              absl::FunctionRef<absl::StatusOr<KvResult>()> read) {
  const auto used = [&responses = backend.response_memory] {
    return responses.held() + responses.files().bytes();
  };
  const std::uint64_t negligible = backend.response_memory.capacity() / 8;
  while (true) {
    const std::uint64_t before = used();
    CAIRN_ASSIGN_OR_RETURN(KvResult result, read());
    if (result.status.ok()) return result;
    const std::uint64_t others = std::max<std::uint64_t>(before, used());
    if (others <= negligible) return result.status;
    CAIRN_RETURN_IF_ERROR(
        AwaitResponseSpace(backend, cancelled, [&] { return used() + negligible <= others; }, result.status));
  }
}

using etcdserverpb::CompactionRequest;
using etcdserverpb::DeleteRangeRequest;
using etcdserverpb::PutRequest;
using etcdserverpb::RangeRequest;
using etcdserverpb::TxnRequest;

// Larger reads run on a worker, so that they do not delay the poller's other calls and peer streams.
constexpr ReadLimits kPollerReadLimits = {.max_bytes = kLargeResponse, .max_keys = 512, .in_memory = true};

absl::StatusOr<EncodedResponse> ReadFrom(Reader& reader, const RangeRequest& request,
                                         const ReadLimits& limits) {
  return reader.Range(request, limits);
}
absl::StatusOr<EncodedResponse> ReadFrom(Reader& reader, const TxnRequest& request,
                                         const ReadLimits& limits) {
  return reader.ReadOnlyTxn(request, limits);
}

// Runs on a worker. The result's status is an error if there was no space for the response.
template <class Request>
absl::StatusOr<KvResult> ReadWhole(Backend& backend, const Request& request,
                                   const std::atomic<bool>& cancelled) {
  ResponseReservation share(backend.response_memory);
  absl::StatusOr<EncodedResponse> response = ReadFrom(
      backend.deps.reader, request,
      {.max_bytes = backend.options.max_response_bytes, .cancelled = &cancelled, .reservation = &share});
  if (!response.ok() && share.failure().ok()) return response.status();
  KvResult result = response.ok() ? ResultOf(*std::move(response)) : KvResult();
  result.status = share.Finalize(result.body);
  if (!result.status.ok()) result.body.clear();
  result.reservation = std::move(share);
  return result;
}

template <class Request>
Task ReadOnWorker(UnaryCall& call, const Request& request, BlockingPool& worker) {
  const auto read = [&call, &request] { return ReadWhole(call.backend(), request, call.cancelled()); };
  const auto read_now = [read](Backend& /*backend*/) { return read(); };
  const auto read_later = [&call, read](Backend& backend) {
    return ReadWhenThereIsSpace(backend, call.cancelled(), read);
  };
  CAIRN_CO_RETURN_IF_ERROR(co_await call.RunOn(worker, read_now).IgnoreCancellation());
  if (!call.result().status.ok())
    CAIRN_CO_RETURN_IF_ERROR(co_await call.RunOn(call.backend().space_worker, read_later));
  CAIRN_CO_RETURN_IF_ERROR(call.CheckCancelled());
  co_return call.Respond(call.result());
}

// Responds with a read done on the poller. If the memory budget is full, repeats the read on a worker, where
// the response can spill to a file.
template <class Request>
Task RespondWithRead(UnaryCall& call, const Request& request, const absl::StatusOr<EncodedResponse>& read,
                     BlockingPool& worker) {
  if (!read.ok()) return read.status();
  if (!call.TryReserve(SizeOf(read->body))) return ReadOnWorker(call, request, worker);
  return call.Respond(read->revision, read->body);
}

Task ReadRange(UnaryCall& call, const RangeRequest& request) {
  CAIRN_RETURN_IF_ERROR(
      call.Authorize([&request](const auth::Rights& rights) { return rights.Allows(request); }));
  Backend& backend = call.backend();
  CAIRN_RETURN_IF_ERROR(CheckVisible(backend, call.caller(), request));
  // Reading one key is fast whatever the size of its value.
  const bool one_key = request.range_end().empty();
  ReadLimits limits = kPollerReadLimits;
  if (one_key) limits.max_bytes = backend.options.max_response_bytes;
  const absl::StatusOr<EncodedResponse> response = backend.deps.reader.Range(request, limits);
  BlockingPool& worker = one_key ? backend.key_worker : backend.range_worker;
  if (one_key ? response.status() == errors::WouldBlock() : ExceedsReadLimits(response.status())) {
    return ReadOnWorker(call, request, worker);
  }
  return RespondWithRead(call, request, response, worker);
}

Task ReadTxn(UnaryCall& call, const TxnRequest& request) {
  const auto readable = [&request](const auth::Rights& rights) {
    std::vector<LeaseId> no_leases;
    return rights.Allows(request, no_leases);
  };
  CAIRN_RETURN_IF_ERROR(call.Authorize(readable));
  Backend& backend = call.backend();
  CAIRN_RETURN_IF_ERROR(CheckVisible(backend, call.caller(), request));
  const absl::StatusOr<EncodedResponse> response =
      backend.deps.reader.ReadOnlyTxn(request, kPollerReadLimits);
  if (ExceedsReadLimits(response.status())) return ReadOnWorker(call, request, backend.range_worker);
  return RespondWithRead(call, request, response, backend.range_worker);
}

Task ServeRange(UnaryCall& call) {
  CAIRN_CO_ASSIGN_OR_RETURN(const auto* request, call.Parse<RangeRequest>());
  CAIRN_CO_RETURN_IF_ERROR(CheckRange(*request));
  if (!request->serializable()) {
    CAIRN_CO_RETURN_IF_ERROR(call.backend().CheckVoter());
    CAIRN_CO_RETURN_IF_ERROR(co_await call.ReadBarrier());
  } else if (call.backend().IsUninitialized()) {
    CAIRN_CO_RETURN_IF_ERROR(co_await call.ReadBarrier());
  } else if (!request->range_end().empty()) {
    CAIRN_CO_RETURN_IF_ERROR(co_await call.waiter().Yield());
  }
  co_return co_await ReadRange(call, *request);
}

// The permission to write is checked when the command is applied (kv/apply/authorize.cc).
Task ServePut(UnaryCall& call) {
  CAIRN_ASSIGN_OR_RETURN(const auto* request, call.Parse<PutRequest>());
  CAIRN_RETURN_IF_ERROR(CheckPut(*request));
  return ServeWrite(call, Write::Of(*request));
}

Task ServeDeleteRange(UnaryCall& call) {
  CAIRN_ASSIGN_OR_RETURN(const auto* request, call.Parse<DeleteRangeRequest>());
  CAIRN_RETURN_IF_ERROR(CheckDeleteRange(*request));
  return ServeWrite(call, Write::Of(*request));
}

// It is not replicated: like a Range, it waits for a read barrier.
Task ServeReadOnlyTxn(UnaryCall& call, const TxnRequest& request) {
  call.MarkReadOnlyTxn();
  const bool local = IsSerializable(request) && !call.backend().IsUninitialized();
  const Awaitable turn = local ? call.waiter().Yield() : call.ReadBarrier();
  CAIRN_CO_RETURN_IF_ERROR(co_await turn);
  co_return co_await ReadTxn(call, request);
}

Task ServeTxn(UnaryCall& call) {
  CAIRN_ASSIGN_OR_RETURN(const auto* request, call.Parse<TxnRequest>());
  CAIRN_RETURN_IF_ERROR(CheckTxn(*request, call.backend().options.max_txn_ops));
  if (IsReadOnly(*request)) return ServeReadOnlyTxn(call, *request);
  CAIRN_RETURN_IF_ERROR(CheckVisible(call.backend(), call.caller(), *request));
  return ServeWrite(call, Write::Of(*request));
}

Task ServeCompact(UnaryCall& call) {
  CAIRN_CO_ASSIGN_OR_RETURN(const auto* request, call.Parse<CompactionRequest>());
  CAIRN_CO_RETURN_IF_ERROR(CheckCompact(*request));
  const ApiDependencies& deps = call.backend().deps;
  const bool physical = request->physical() && deps.maintenance.when_compacted;
  const Revision revision{request->revision()};
  CAIRN_CO_RETURN_IF_ERROR(co_await call.Propose(CommandKind::kCompact));
  if (!physical || !call.result().status.ok()) co_return call.Respond(call.result());

  // A physical compaction also waits until this member has deleted the history.
  deps.maintenance.when_compacted(revision,
                                  [&call](absl::Status status) { call.waiter().Wake(std::move(status)); });
  CAIRN_CO_RETURN_IF_ERROR(co_await call.waiter().Wait());
  co_return call.Respond(deps.reader.current_revision(), {});
}

}  // namespace

void AddKvMethods(MethodTable& methods) {
  using enum AccessLevel;
  using enum Needs;
  methods.Add({.path = "/etcdserverpb.KV/Range",
               .access = kPermission,
               .needs = kKeys,
               .json = {"kv/range"},
               .keys = KeysIn<RangeRequest>(),
               .reads = true,
               .allowed_on_learner = true,
               .reports_key = true,
               .unary = ServeRange});
  methods.Add({.path = "/etcdserverpb.KV/Put",
               .access = kPermission,
               .needs = kKeys,
               .json = {"kv/put"},
               .keys = KeysIn<PutRequest>(),
               .in_session = true,
               .reports_key = true,
               .unary = ServePut});
  methods.Add({.path = "/etcdserverpb.KV/DeleteRange",
               .access = kPermission,
               .needs = kKeys,
               .json = {"kv/deleterange"},
               .keys = KeysIn<DeleteRangeRequest>(),
               .in_session = true,
               .reports_key = true,
               .unary = ServeDeleteRange});
  methods.Add({.path = "/etcdserverpb.KV/Txn",
               .access = kPermission,
               .needs = kKeys,
               .json = {"kv/txn"},
               .keys = KeysIn<TxnRequest>(),
               .in_session = true,
               .reports_key = true,
               .unary = ServeTxn});
  methods.Add({.path = "/etcdserverpb.KV/Compact",
               .access = kRoot,
               .needs = kKeys,
               .json = {"kv/compaction"},
               .audited = true,
               .in_session = true,
               .unary = ServeCompact});
}

}  // namespace cairn::kv::api
