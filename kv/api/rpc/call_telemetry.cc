#include "kv/api/rpc/call_telemetry.h"

#include "etcd/rpc.pb.h"
#include "kv/model/wire.h"
#include "kv/telemetry/trace/tracer.h"

namespace cairn::kv::api {
namespace {

constexpr std::size_t kMaxListedKeyBytes = 128;
constexpr std::uint32_t kKeyOfOperation = 1;  // In RangeRequest, PutRequest and DeleteRangeRequest.

std::string_view FirstBytesField(std::string_view message, std::uint32_t number) {
  for (wire::Reader fields(message); fields.Next();) {
    if (fields.field() == number && fields.type() == wire::Type::kBytes) return fields.bytes();
  }
  return {};
}

std::string_view FirstKeyOfTxn(std::string_view txn) {
  using etcdserverpb::TxnRequest;
  const std::string_view compare = FirstBytesField(txn, TxnRequest::kCompareFieldNumber);
  if (!compare.empty()) return FirstBytesField(compare, etcdserverpb::Compare::kKeyFieldNumber);
  wire::Reader op(FirstBytesField(txn, TxnRequest::kSuccessFieldNumber));
  if (!op.Next() || op.field() >= etcdserverpb::RequestOp::kRequestTxnFieldNumber) return {};
  return FirstBytesField(op.bytes(), kKeyOfOperation);
}

}  // namespace

bool WantsCall(const Backend& backend, trace::Clock::duration duration) {
  return backend.deps.tracer != nullptr && backend.deps.tracer->Wants(duration);
}

void RecordCall(Backend& backend, MethodIndex method, const grpc::ServerContext& context,
                const Caller& caller, trace::Request request) {
  const MethodInfo& info = Methods()[method];
  request.service = info.service;
  request.method = info.name;
  request.user = caller.principal.user;
  request.reads_keys = info.name == "Range" || info.name == "Txn";
  // Diagnose waits for members that are down, and the status page repeats it.
  if (info.service == services::kDiagnosis) request.may_be_slow = false;
  backend.deps.tracer->Record(request, [&] { return backend.access.AddressOf(context); });
}

std::string_view FirstKeyOf(const MethodInfo& method, std::string_view request) {
  if (method.service != services::kKv) return {};
  const std::string_view key =
      method.name == "Txn" ? FirstKeyOfTxn(request) : FirstBytesField(request, kKeyOfOperation);
  return key.substr(0, kMaxListedKeyBytes);
}

}  // namespace cairn::kv::api
