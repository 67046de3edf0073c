#include "kv/api/rpc/call_telemetry.h"

#include <utility>

#include "etcd/rpc.pb.h"
#include "kv/api/backend/write.h"
#include "kv/model/errors.h"
#include "kv/model/prefix_quota.h"
#include "kv/model/wire.h"
#include "kv/telemetry/trace/tracer.h"
#include "kv/telemetry/usage/size_table.h"

namespace cairn::kv::api {
namespace {

constexpr std::size_t kMaxListedKeyBytes = 128;
static_assert(kMaxListedKeyBytes >= kMaxQuotaPrefixBytes);
constexpr std::uint32_t kKeyOfOperation = 1;  // In each request that names one key or range.

std::string_view FirstBytesField(std::string_view message, std::uint32_t number) {
  for (wire::FieldReader fields(message); fields.Next();) {
    if (fields.field() == number && fields.type() == wire::Type::kBytes) return fields.bytes();
  }
  return {};
}

std::string_view FirstKeyOfTxn(std::string_view txn) {
  using etcdserverpb::TxnRequest;
  while (true) {
    const std::string_view compare = FirstBytesField(txn, TxnRequest::kCompareFieldNumber);
    if (!compare.empty()) return FirstBytesField(compare, etcdserverpb::Compare::kKeyFieldNumber);
    const std::string_view success = FirstBytesField(txn, TxnRequest::kSuccessFieldNumber);
    wire::FieldReader op(success.empty() ? FirstBytesField(txn, TxnRequest::kFailureFieldNumber) : success);
    if (!op.Next() || op.type() != wire::Type::kBytes) return {};
    if (op.field() != etcdserverpb::RequestOp::kRequestTxnFieldNumber)
      return FirstBytesField(op.bytes(), kKeyOfOperation);
    txn = op.bytes();
  }
}

// Returns a prefix of the first key in an encoded request; empty for methods without keys.
std::string_view FirstKeyOf(const Method& method, std::string_view request) {
  if (!method.reports_key) return {};
  return FirstKeyIn(request, method.name == "Txn").substr(0, kMaxListedKeyBytes);
}

}  // namespace

std::string_view FirstKeyIn(std::string_view request, bool is_txn) {
  return is_txn ? FirstKeyOfTxn(request) : FirstBytesField(request, kKeyOfOperation);
}

bool ShouldTraceCall(const Backend& backend, trace::Clock::duration duration) {
  return backend.deps.tracer != nullptr && backend.deps.tracer->Wants(duration);
}

void TraceCall(Backend& backend, const CallContext& context, const CallerIdentity& caller,
               trace::TracedRequest request) {
  const Method& info = *context.method;
  request.service = info.service;
  request.method = info.name;
  request.user = caller.principal.user;
  request.reads_keys = info.name == "Range" || info.name == "Txn";
  // Diagnose waits for members that are down, and the status page repeats it. The other two may rewrite the
  // store.
  if (info.monitors || info.name == "Defragment" || info.name == "Compact") request.may_be_slow = false;
  backend.deps.tracer->Record(request, [&] { return context.connection->address; });
}

CallTelemetry::CallTelemetry(const CallState& call, usage::LoadMeter::Shard& load)
    : call_(call), load_(load), connection_(call.context.connection.get()) {
  call.backend.metrics.Started(call.method);
  call.backend.metrics.Received(call.method, call.request_size);
}

void CallTelemetry::SaveFirstKey() { first_key_ = FirstKeyOf(call_.method, call_.request.view); }

std::string_view CallTelemetry::FirstKey() const {
  return first_key_.empty() ? FirstKeyOf(call_.method, call_.request.view) : std::string_view(first_key_);
}

void CallTelemetry::RecordLoad(const CallAuth& auth, const absl::Status& status, std::size_t response_bytes,
                               trace::Time now) const {
  if (call_.method.monitors) return;  // `top` would list itself.
  if (auth.decided()) connection_->last_user = auth.caller().principal.user;
  const bool rejected = !status.ok() && status == errors::TooManyRequests();
  const std::string_view key = FirstKey();
  if (WritePolicy* const policy = call_.backend.deps.write_policy; policy != nullptr && auth.decided())
    policy->OnRequest(key, status);
  load_.Add({.user = connection_->last_user, .address = connection_->address, .prefix = usage::PrefixOf(key)},
            {.requests = 1,
             .rejected = rejected ? 1U : 0U,
             .received_bytes = call_.request_size,
             .sent_bytes = response_bytes,
             .waiting = now - call_.began},
            now);
}

void CallTelemetry::RecordEnd(const CallAuth& auth, const absl::Status& status,
                              std::size_t response_bytes) const {
  RpcMetrics& metrics = call_.backend.metrics;
  if (status.ok()) metrics.Sent(call_.method, response_bytes);
  const trace::Time now = trace::Clock::now();
  metrics.Handled(call_.method, status.code(), now - call_.began);
  if (auth.decided()) {
    // As in etcd, an applied write counts as a success whatever its result.
    const bool success = status.ok() || (call_.proposed_as_caller && call_.progress.index.has_value());
    metrics.Served(read_only_txn_ ? RpcMetrics::kReadOnlyTxn : call_.method.index, success,
                   now - call_.began);
  }
  RecordLoad(auth, status, response_bytes, now);
  if (!ShouldTraceCall(call_.backend, now - call_.began)) return;
  TraceCall(call_.backend, call_.context, auth.caller(),
            {.traceparent = call_.metadata.traceparent,
             .began = call_.began,
             .ended = now,
             .progress = call_.progress,
             .code = status.code(),
             .request_bytes = call_.request_size,
             .response_bytes = response_bytes,
             .key = FirstKey(),
             .may_be_slow = !call_.waited_for_start});
}

void StreamLoad::SetKey(std::string_view key) {
  const std::string_view prefix = usage::PrefixOf(key);
  if (prefix == prefix_) return;
  Flush();
  prefix_ = prefix;
}

void StreamLoad::Flush() {
  if (pending_.weight() == 0) return;
  shard_.Add({.user = user_, .address = connection_->address, .prefix = prefix_}, std::exchange(pending_, {}),
             std::chrono::steady_clock::now());
}

}  // namespace cairn::kv::api
