#pragma once

#include <string_view>

#include "kv/api/rpc/call_auth.h"

namespace cairn::kv::api {

// The first key in an encoded transaction, or else in a range, put or deletion.
std::string_view FirstKeyIn(std::string_view request, bool is_txn);

// Whether to call TraceCall() for a call of this duration.
bool ShouldTraceCall(const Backend& backend, trace::Clock::duration duration);

// Passes a finished call to the tracer, adding the method and the caller.
void TraceCall(Backend& backend, const CallContext& context, const CallerIdentity& caller,
               trace::TracedRequest request);

// Records the metrics, the load and the trace of a unary call.
class CallTelemetry {
 public:
  CallTelemetry(const CallState& call, usage::LoadMeter::Shard& load);  // Counts the call as started.

  [[nodiscard]] ClientConnection& connection() const { return *connection_; }
  void MarkReadOnlyTxn() { read_only_txn_ = true; }
  void SaveFirstKey();  // Copies the key for the slow log, before the request is freed.
  void RecordEnd(const CallAuth& auth, const absl::Status& status, std::size_t response_bytes) const;
  [[nodiscard]] std::string_view FirstKey() const;

 private:
  void RecordLoad(const CallAuth& auth, const absl::Status& status, std::size_t response_bytes,
                  trace::Time now) const;

  const CallState& call_;
  usage::LoadMeter::Shard& load_;
  ClientConnection* const connection_;
  std::string first_key_;
  bool read_only_txn_ = false;
};

}  // namespace cairn::kv::api
