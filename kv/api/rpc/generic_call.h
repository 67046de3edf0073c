#pragma once

#include <absl/status/status.h>
#include <grpcpp/generic/async_generic_service.h>
#include <grpcpp/grpcpp.h>
#include <grpcpp/support/async_stream.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>

#include "kv/api/async/callback_tag.h"
#include "kv/api/protocol/methods.h"
#include "kv/api/rpc/poller.h"

namespace cairn::kv::api {

class GenericCall;

// The handler of a streaming RPC. Owned by its GenericCall, which it may call from any of these methods.
// Poller thread only.
class StreamDriver {
 public:
  virtual ~StreamDriver() = default;

  virtual void Start() = 0;
  virtual void OnRead(const grpc::ByteBuffer& message) = 0;
  virtual void OnHalfClosed() {}  // The client sends no more; it still receives.
  virtual void OnWritten() {}     // The next Write() may start.
  // The client has cancelled or disconnected. The driver is destroyed once TryDetach() succeeds.
  virtual void OnCancelled() {}
  virtual void OnAuthChanged() {}  // Users or roles have changed.
  virtual void OnLoadDue() {}      // GenericCall::load() is about to be flushed.
  // Whether the driver adds its requests and bytes to GenericCall::load(), because they differ in their keys.
  [[nodiscard]] virtual bool counts_own_load() const { return false; }
  // The server aborts the call, for example at shutdown or on losing a required leader. Returns true if the
  // driver will call Finish() itself soon; until then this may be called again.
  [[nodiscard]] virtual bool HandleAbort(const absl::Status& /*reason*/) { return false; }
  // Returns whether the driver may be destroyed: false while a callback is pending. True is final. Checking
  // and detaching must be atomic, or another thread could wake a driver that is about to be destroyed.
  [[nodiscard]] virtual bool TryDetach() { return true; }
};

// Serves all methods outside RegisteredService, with a driver for each call.
struct GenericService {
  using MakeDriver = std::unique_ptr<StreamDriver> (*)(GenericCall& call);
  explicit GenericService(MakeDriver make) : make_driver(make) {}

  grpc::AsyncGenericService calls;
  const MakeDriver make_driver;
};

// A call of GenericService: a stream or an infrequent unary call. The gRPC queue owns it, and it deletes
// itself after its last event. A driver may have one Read() and one Write() in flight, and finishes once.
class GenericCall final : private Completion, private StreamObserver {
 public:
  // Posts a call that waits for a client.
  static void Arm(Poller& poller, GenericService& service);

  void Read();
  // With kWithTheNext a message shares a packet with the next one, which must follow.
  enum class FlushMode : std::uint8_t { kNow, kWithTheNext };
  void Write(const grpc::ByteBuffer& message, FlushMode flush = FlushMode::kNow);
  // Sends a last message and status OK.
  void WriteAndFinish(const grpc::ByteBuffer& message);
  // Takes effect after any write in flight.
  void Finish(const absl::Status& status);

  [[nodiscard]] LeaderWait::Limit leader_limit();  // For a request to Raft that begins now.
  [[nodiscard]] const Caller& caller() const { return caller_; }
  // Checks `requirement` now, and from now on before each message and after each auth change: the stream ends
  // when the caller no longer meets it.
  absl::Status Require(Requirement requirement);
  // Audits a denial that does not end the stream.
  void RecordDenial(const absl::Status& status);

  [[nodiscard]] Poller& poller() { return poller_; }
  [[nodiscard]] Backend& backend() { return poller_.backend(); }
  [[nodiscard]] MethodIndex method() const { return method_; }
  [[nodiscard]] grpc::ServerContext& context() { return context_; }
  [[nodiscard]] StreamLoad& load() { return *load_; }  // Streams only.
  [[nodiscard]] raft::Flow flow() const { return load_ ? load_->flow() : raft::Flow(); }
  [[nodiscard]] bool finished() const { return finish_called_; }
  [[nodiscard]] bool done() const { return done_; }
  [[nodiscard]] bool reading() const { return reading_; }
  [[nodiscard]] bool half_closed() const { return half_closed_; }
  // Destroys the call and its driver if nothing is pending. Call it when TryDetach() may have become true.
  void DestroyIfDone();

 private:
  GenericCall(Poller& poller, GenericService& service);
  ~GenericCall();

  void OnLeaderLost() override;
  void OnServiceLimited() override;
  void OnAuthChanged() override;
  void OnServerStopping() override;
  void OnLoadDue() override;
  void CountLoad(const usage::Load& load);
  void OnArrived(bool ok);
  void OnReadDone(bool ok);
  void OnWriteDone(bool ok);
  void OnFinished(bool ok);
  void OnDone(bool ok);
  void Dispatch();
  void Authenticate(bool after_barrier);
  void OnCompletion() override;  // The read barrier of Authenticate() has ended.
  void StartDriver();
  void CountEnd(absl::StatusCode code);  // Streams only.
  [[nodiscard]] bool FinishIfDenied();
  void Abort(const absl::Status& reason);
  [[nodiscard]] bool is_stream() const;

  Poller& poller_;
  GenericService& service_;
  grpc::GenericServerContext context_;
  grpc::GenericServerAsyncReaderWriter stream_{&context_};
  grpc::ByteBuffer incoming_;

  std::optional<MethodIndex> known_method_;
  MethodIndex method_ = 0;  // Meaningless if there is no known_method_.
  std::unique_ptr<StreamDriver> driver_;
  std::chrono::steady_clock::time_point began_;
  Caller caller_;
  std::optional<StreamLoad> load_;  // Set for a stream with a driver.
  Requirement requirement_;
  absl::Status barrier_status_;
  bool awaits_barrier_ = false;
  bool require_leader_ = false;

  bool reading_ = false;
  bool half_closed_ = false;
  bool writing_ = false;
  bool has_written_ = false;
  bool finishing_ = false;      // gRPC's Finish is in flight.
  bool finish_called_ = false;  // No read or write may follow.
  std::optional<absl::Status> finish_after_write_;
  std::atomic<bool> done_{false};
  bool counted_ = false;      // In grpc_server_handled_total.
  int reentrancy_depth_ = 0;  // While positive, the object must not be deleted.

  CallbackTag<GenericCall, &GenericCall::OnArrived> arrived_tag_{this};
  CallbackTag<GenericCall, &GenericCall::OnReadDone> read_tag_{this};
  CallbackTag<GenericCall, &GenericCall::OnWriteDone> write_tag_{this};
  CallbackTag<GenericCall, &GenericCall::OnFinished> finish_tag_{this};
  CallbackTag<GenericCall, &GenericCall::OnDone> done_tag_{this};
};

}  // namespace cairn::kv::api
