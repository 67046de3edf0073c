#pragma once

#include <absl/status/status.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>

#include "kv/api/protocol/methods.h"
#include "kv/api/rpc/call_telemetry.h"
#include "kv/api/rpc/poller.h"

namespace cairn::kv::api {

class ServerCall;

// The handler of a streaming RPC. Owned by its ServerCall, which it may call from any of these methods.
// Poller thread only.
class StreamDriver {
 public:
  virtual ~StreamDriver() = default;

  virtual void Start() = 0;
  virtual void OnRead(const Bytes& message) = 0;
  virtual void OnHalfClosed() {}  // The client sends no more; it still receives.
  virtual void OnWritten() {}     // The next Write() may start.
  // The client has cancelled or disconnected. The driver is destroyed once TryDetach() succeeds.
  virtual void OnCancelled() {}
  virtual void OnAuthChanged() {}  // Users or roles have changed, or a token has ended.
  virtual void OnLoadDue() {}      // ServerCall::load() is about to be flushed.
  // Whether the driver adds its requests and bytes to ServerCall::load(), because they differ in their keys.
  [[nodiscard]] virtual bool counts_own_load() const { return false; }
  // The server aborts the call, for example at shutdown or on losing a required leader. Returns true if the
  // driver will call Finish() itself soon; until then this may be called again.
  [[nodiscard]] virtual bool HandleAbort(const absl::Status& /*reason*/) { return false; }
  // Returns whether the driver may be destroyed: false while a callback is pending. True is final. Checking
  // and detaching must be atomic, or another thread could wake a driver that is about to be destroyed.
  [[nodiscard]] virtual bool TryDetach() { return true; }
};

// For Method::stream.
template <class Driver>
std::unique_ptr<StreamDriver> MakeStream(ServerCall& call) {
  return std::make_unique<Driver>(call);
}

// One call, on any transport. It deletes itself once its stream has closed and its driver waits for nothing.
// A driver may have one Read() and one Write() in flight, and finishes once.
class ServerCall final : private CallStream::Handler, private Completion, private StreamObserver {
 public:
  using MakeDriver = std::unique_ptr<StreamDriver> (*)(ServerCall& call);
  static CallStream::Handler& Begin(Poller& poller, CallStream& stream, CallContext&& context,
                                    MakeDriver make_driver);

  void Read();
  void Write(EncodedMessage message);
  // Sends a last message and status OK.
  void WriteAndFinish(EncodedMessage message);
  // Takes effect after any write in flight.
  void Finish(const absl::Status& status);

  // Cancels the call if its response is still unread after ApiOptions::large_response_deadline and another
  // needs the space, or much later.
  void TrackLargeResponse() { Track(/*is_chunk=*/false); }
  // The same for a chunk of a stream that pins other resources; always cancelled at the deadline.
  void TrackChunk() { Track(/*is_chunk=*/true); }
  void UntrackResponse();

  [[nodiscard]] LeaderWait::Limit leader_limit();  // For a request to Raft that begins now.
  [[nodiscard]] const CallerIdentity& caller() const { return caller_; }
  [[nodiscard]] Holder holder() const { return context_.connection->HolderOf(caller_.principal.user); }
  // The one request of a stream that is not bidirectional counts in its client's share until this, or the
  // end.
  void ReleaseRequest() { request_share_.reset(); }
  // Checks `requirement` now, and from now on before each message and after each auth change: the stream ends
  // when the caller no longer meets it.
  absl::Status Require(Requirement requirement);
  // Audits one request of a bidirectional stream. The other streams are audited as a whole.
  void Audit(AuditRecord record) { backend().access.Record(context_, caller_, std::move(record)); }
  void SetAuditedKey(std::string_view key) { audited_key_ = key; }  // For a denial that ends it.

  [[nodiscard]] Poller& poller() { return poller_; }
  [[nodiscard]] Backend& backend() { return poller_.backend(); }
  [[nodiscard]] const Method& method() const { return method_; }
  [[nodiscard]] const CallContext& context() const { return context_; }
  [[nodiscard]] StreamLoad& load() { return *load_; }  // Streams only.
  [[nodiscard]] raft::Flow flow() const { return load_ ? load_->flow() : raft::Flow(); }
  [[nodiscard]] bool finished() const { return finish_called_; }
  [[nodiscard]] bool done() const { return done_; }
  [[nodiscard]] bool reading() const { return reading_; }
  [[nodiscard]] bool half_closed() const { return half_closed_; }
  // Destroys the call and its driver if nothing is pending. Call it when TryDetach() may have become true.
  void DestroyIfDone();

 private:
  ServerCall(Poller& poller, CallStream& stream, CallContext&& context, MakeDriver make_driver);
  ~ServerCall();

  void OnLeaderLost() override;
  void OnServiceLimited() override;
  void OnAuthChanged() override;
  void OnServerStopping() override;
  void OnStreamsReclaimed() override;
  void OnLoadDue() override;
  [[nodiscard]] bool is_working() const override {
    return !aborted_ && !finish_called_ && !done_ && !reading_ && !writing_;
  }
  void CountLoad(const usage::Load& load);
  void OnMessage(const Bytes& message) override;
  void OnHalfClosed() override;
  void OnBadMessage(const absl::Status& reason) override;
  void OnWritten() override;
  void OnClosed(bool cancelled) override;
  void Track(bool is_chunk);
  void AdmitStream();
  [[nodiscard]] absl::Status CheckServesStream();
  void Authenticate(bool after_barrier);
  void OnCompletion() override;      // What `awaits_` names has ended.
  void Resume(absl::Status status);  // Leads to OnCompletion(). Any thread.
  void StartDriver();
  void AuditStream(const absl::Status& status);
  void CountEnd(absl::StatusCode code);  // Streams only.
  [[nodiscard]] bool FinishIfDenied();
  void Abort(const absl::Status& reason);
  [[nodiscard]] bool is_stream() const;
  [[nodiscard]] bool MustEndForDrain();

  Poller& poller_;
  CallStream& stream_;  // Gone once done_ is set.
  const CallContext context_;
  const MakeDriver make_driver_;
  const Method& method_ = *context_.method;
  std::unique_ptr<StreamDriver> driver_;
  std::chrono::steady_clock::time_point began_;
  CallerIdentity caller_;
  std::string audited_key_;
  KeyAccesses audited_keys_;
  SharedLimit::Share stream_share_;
  SharedLimit::Share request_share_;
  std::optional<StreamLoad> load_;  // Set for a stream with a driver.
  Requirement requirement_;
  enum class Awaited : std::uint8_t { kNothing, kStartGate, kAuthBarrier };
  Awaited awaits_ = Awaited::kNothing;
  absl::Status awaited_status_;
  const bool require_leader_ = context_.metadata.require_leader;

  bool reading_ = false;
  bool half_closed_ = false;
  bool writing_ = false;
  bool audited_ = false;
  bool tracked_ = false;
  bool aborted_ = false;
  bool finishing_ = false;      // A job will destroy the call, which finished after its stream had closed.
  bool finish_called_ = false;  // No read or write may follow.
  std::atomic<bool> done_{false};
  bool counted_ = false;     // In grpc_server_handled_total.
  bool cancelling_ = false;  // The driver is in OnCancelled().
};

}  // namespace cairn::kv::api
