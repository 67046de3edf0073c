#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "kv/api/protocol/call_stream.h"
#include "kv/api/rpc/call_auth.h"
#include "kv/telemetry/usage/load_meter.h"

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

// Adds up a stream's load while its prefix stays the same, so that a message costs no update of the sketches.
class StreamLoad {
 public:
  // `user` must outlive this object.
  StreamLoad(usage::LoadMeter::Shard& shard, const CallContext& context, std::string_view user)
      : shard_(shard), connection_(context.connection), user_(user), flow_(connection_->FlowOf(user)) {}
  ~StreamLoad() { Flush(); }
  StreamLoad(const StreamLoad&) = delete;
  StreamLoad& operator=(const StreamLoad&) = delete;

  void SetKey(std::string_view key);  // For the load that is added from now on.
  void Add(const usage::Load& load) { pending_.Add(load); }
  void Flush();
  [[nodiscard]] raft::Flow flow() const { return flow_; }

 private:
  usage::LoadMeter::Shard& shard_;
  const std::shared_ptr<ClientConnection> connection_;
  const std::string_view user_;
  const raft::Flow flow_;
  std::string prefix_;
  usage::Load pending_;
};

}  // namespace cairn::kv::api
