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

#include "kv/api/async/member_tag.h"
#include "kv/api/protocol/methods.h"
#include "kv/api/rpc/poller.h"

namespace cairn::kv::api {

class GenericCall;

// What a streaming RPC does. Owned by its GenericCall, called on the poller's thread only; may call the
// GenericCall from within any of these.
class StreamDriver {
 public:
  virtual ~StreamDriver() = default;

  virtual void Start() = 0;
  virtual void OnRead(const grpc::ByteBuffer& message) = 0;
  virtual void OnHalfClosed() {}  // The client sends no more; it still receives.
  virtual void OnWritten() {}     // Room for the next Write().
  // The client has cancelled or vanished. Nothing need be sent any more; the driver is destroyed as soon as
  // it can retire.
  virtual void OnGone() {}
  virtual void OnAuthChanged() {}  // Users or roles have changed.
  // The call is to end with `reason`: the server stops, or there is no leader although one was asked for.
  // True: the driver calls Finish() itself, soon; it may be told again until it has.
  [[nodiscard]] virtual bool EndsItself(const absl::Status& /*reason*/) { return false; }
  // Whether the driver may be destroyed now. False while a callback is on its way to it. True is final: the
  // driver has made sure, in the same step, that no callback will come; asking first and detaching later
  // would leave a moment in which another thread posts a driver that is about to go.
  [[nodiscard]] virtual bool Retire() { return true; }
};

// The methods that are not registered one by one, and what makes the driver for a call of one.
struct GenericService {
  using MakeDriver = std::unique_ptr<StreamDriver> (*)(GenericCall& call);
  explicit GenericService(MakeDriver make) : make_driver(make) {}

  grpc::AsyncGenericService calls;
  const MakeDriver make_driver;
};

// Every call that is not one of HotService's: streams, and the unary calls that are rare. One object per
// call; while it runs it belongs to the completion queue and deletes itself when its last event has come.
//
// For drivers: at most one Read() and one Write() at a time, Finish() once.
class GenericCall final : private Mail, private StreamObserver {
 public:
  // Posts a call that waits for a client.
  static void Arm(Poller& poller, GenericService& service);

  void Read();
  // When a message leaves. One that may wait for the next, which MUST follow, shares its packet.
  enum class Leaves : std::uint8_t { kNow, kWithTheNext };
  void Write(const grpc::ByteBuffer& message, Leaves leaves = Leaves::kNow);
  // A message and OK at once.
  void WriteAndFinish(const grpc::ByteBuffer& message);
  // Waits for a write that is under way.
  void Finish(const absl::Status& status);

  [[nodiscard]] LeaderWait::Limit leader_limit();  // For a request to Raft that begins now.
  [[nodiscard]] const Caller& caller() const { return caller_; }
  // Checks `requirement` now, and from now on before each message and after each auth change: the stream ends
  // when the caller no longer meets it.
  absl::Status Require(Requirement requirement);
  // Of a denial that does not end the stream.
  void RecordDenial(const absl::Status& status);

  [[nodiscard]] Poller& poller() { return poller_; }
  [[nodiscard]] Backend& backend() { return poller_.backend(); }
  [[nodiscard]] MethodIndex method() const { return method_; }
  [[nodiscard]] grpc::ServerContext& context() { return context_; }
  [[nodiscard]] bool finished() const { return finish_called_; }
  [[nodiscard]] bool gone() const { return done_; }
  [[nodiscard]] bool reading() const { return reading_; }
  [[nodiscard]] bool half_closed() const { return half_closed_; }
  // The driver can retire, or may be able to: see whether the call is over. May destroy both.
  void EndIfOver();

 private:
  GenericCall(Poller& poller, GenericService& service);
  ~GenericCall();

  void OnLeaderLost() override;
  void OnCorruption() override;
  void OnAuthChanged() override;
  void OnServerStopping() override;
  void OnArrived(bool ok);
  void OnReadDone(bool ok);
  void OnWriteDone(bool ok);
  void OnFinished(bool ok);
  void OnDone(bool ok);
  void Dispatch();
  void Authenticate(bool after_barrier);
  void OnMail() override;  // The read barrier of Authenticate() has ended.
  void StartDriver();
  void CountEnd(absl::StatusCode code);  // Of a stream.
  [[nodiscard]] bool FinishedAsDenied();
  void End(const absl::Status& reason);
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
  Requirement requirement_;
  absl::Status barrier_status_;
  bool awaits_barrier_ = false;
  bool require_leader_ = false;

  bool reading_ = false;
  bool half_closed_ = false;
  bool writing_ = false;
  bool has_written_ = false;
  bool finishing_ = false;      // The operation is under way.
  bool finish_called_ = false;  // Nothing but the end may follow.
  std::optional<absl::Status> finish_after_write_;
  std::atomic<bool> done_{false};
  bool counted_ = false;  // In grpc_server_handled_total.
  int inside_ = 0;        // Depth of calls of ours on the stack: the object must stay.

  MemberTag<GenericCall, &GenericCall::OnArrived> arrived_tag_{this};
  MemberTag<GenericCall, &GenericCall::OnReadDone> read_tag_{this};
  MemberTag<GenericCall, &GenericCall::OnWriteDone> write_tag_{this};
  MemberTag<GenericCall, &GenericCall::OnFinished> finish_tag_{this};
  MemberTag<GenericCall, &GenericCall::OnDone> done_tag_{this};
};

}  // namespace cairn::kv::api
