#pragma once

#include <grpcpp/server_context.h>

#include <string_view>

#include "kv/api/rpc/call_auth.h"

namespace cairn::kv::api {

// Whether to call TraceCall() for a call of this duration.
bool ShouldTraceCall(const Backend& backend, trace::Clock::duration duration);

// Passes a finished call to the tracer, adding the method and the caller.
void TraceCall(Backend& backend, MethodIndex method, const grpc::ServerContext& context, const Caller& caller,
               trace::Request request);

// Records the metrics and the trace of a unary call.
class CallTelemetry {
 public:
  explicit CallTelemetry(const CallState& call);  // Counts the call as started.

  void MarkReadOnlyTxn() { read_only_txn_ = true; }
  void SaveFirstKey();  // Copies the key for the slow log, before the request is freed.
  void RecordEnd(const CallAuth& auth, const absl::Status& status, std::size_t response_bytes) const;

 private:
  const CallState& call_;
  std::string first_key_;
  bool read_only_txn_ = false;
};

}  // namespace cairn::kv::api
