#pragma once

#include <absl/functional/function_ref.h>
#include <google/protobuf/arena.h>

#include <array>
#include <optional>
#include <string_view>

#include "kv/api/async/task.h"
#include "kv/api/rpc/call_admission.h"
#include "kv/api/rpc/call_auth.h"
#include "kv/api/rpc/call_state.h"
#include "kv/api/rpc/call_telemetry.h"
#include "kv/api/rpc/poller.h"
#include "kv/api/rpc/server_call.h"
#include "kv/model/command.h"
#include "raft/transport/grpc/arena_message.h"

namespace cairn::kv::api {

// Submits a unary call's proposals and read barriers to Raft. Those rejected for lack of a leader or for
// overload are retried through LeaderWait.
class RaftSubmitter {
 public:
  RaftSubmitter(CallState& call, CallWaiter& waiter, RaftBatcher& batch)
      : call_(call), waiter_(waiter), batch_(batch) {}

  Awaitable Propose(Payload command);
  Awaitable ReadBarrier();
  [[nodiscard]] LeaderWait::Limit RetryLimit() const;

 private:
  void OnApplied(absl::StatusOr<std::unique_ptr<raft::ApplyResult>> result);
  void OnConfirmed(absl::Status status);
  [[nodiscard]] bool ShouldRetry(const absl::Status& status) const;

  CallState& call_;
  CallWaiter& waiter_;
  RaftBatcher& batch_;
  Payload in_flight_;  // Kept for a retry.
};

enum class ProposeAs : std::uint8_t {
  kCaller,  // With the caller's permissions and session sequence number, which covers only one command.
  kServer,  // As root and outside the session, for a command that the client did not ask for.
};

// One unary request. Run() takes it through the stages and the method's handler, all on the thread of the
// call's poller, so a call needs no lock.
class UnaryCall {
 public:
  // A driver that reads the one message of `call`, and serves it with Method::unary.
  static std::unique_ptr<StreamDriver> MakeDriver(ServerCall& call);

  // --- For that driver ---

  UnaryCall(ServerCall& call, const Bytes& request);  // Starts serving.
  ~UnaryCall() { CAIRN_ASSERT(done(), "a call is destroyed while it waits"); }
  void Cancel() { state_.cancelled = true; }
  [[nodiscard]] bool done() const { return task_.done(); }  // The transport has the response.

  // --- The request ---

  [[nodiscard]] Backend& backend() { return state_.backend; }
  [[nodiscard]] const Method& method() const { return state_.method; }
  [[nodiscard]] const CallerIdentity& caller() const { return auth_.caller(); }
  [[nodiscard]] std::string_view token() const { return state_.metadata.token; }
  [[nodiscard]] Holder holder() const { return state_.context.connection->HolderOf(caller().principal.user); }
  [[nodiscard]] bool in_session() const { return state_.session.session != SessionId{0}; }
  [[nodiscard]] const std::atomic<bool>& cancelled() const { return state_.cancelled; }
  [[nodiscard]] absl::Status CheckCancelled() const { return state_.CheckCancelled(); }

  // The encoded and the parsed request are valid until the call ends or Propose() frees them.
  [[nodiscard]] std::string_view request_bytes() const { return state_.request.view; }
  template <class Request>
  absl::StatusOr<const Request*> Parse() {
    auto* request = NewArenaMessage<Request>(&arena_);
    const std::string_view bytes = request_bytes();
    if (request->ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) return request;
    return MalformedRequest(Request::descriptor()->name());
  }

  // Checks a read's permission. The check is repeated after the handler has returned, so `requirement` may
  // refer to the parsed request but not to the handler's locals.
  absl::Status Authorize(Requirement requirement) { return auth_.Authorize(std::move(requirement)); }
  [[nodiscard]] bool IsTooLargeToPropose() const;
  [[nodiscard]] SpaceAccount::Claim& disk_claim() { return state_.disk_claim; }  // Ends with the response.
  void MarkReadOnlyTxn() { telemetry_.MarkReadOnlyTxn(); }

  // --- Waiting ---

  // Replicates a command and waits until it is applied here, even if the client cancels. Yields Raft's
  // error; the command's own is in result(). Without a `body`, proposes the request as received and frees it.
  Awaitable Propose(CommandKind kind, std::optional<std::string_view> body = std::nullopt,
                    ProposeAs sender = ProposeAs::kCaller);
  // Waits until a local read is linearizable.
  Awaitable ReadBarrier() { return raft_.ReadBarrier(); }
  // Runs `job`, which must outlive the wait, and stores its value in result(). Fails if the worker's queue is
  // full, and skips the job if the call is cancelled first.
  Awaitable RunOn(BlockingPool& worker, absl::FunctionRef<absl::StatusOr<KvResult>(Backend&)> job);
  [[nodiscard]] KvResult& result() { return *state_.result; }
  [[nodiscard]] CallWaiter& waiter() { return waiter_; }  // To wait for any other callback.
  [[nodiscard]] LeaderWait::Limit retry_limit() const { return raft_.RetryLimit(); }
  [[nodiscard]] FrameStack& frames() { return frames_; }

  // --- The response ---

  // Reserves memory for a response of this size. A small one always fits.
  [[nodiscard]] bool TryReserve(std::size_t bytes) {
    return bytes <= state_.share.bytes() || state_.share.TryGrow(bytes - state_.share.bytes());
  }
  absl::Status Respond(Revision revision, const EncodedMessage& body);  // Adds this member's header.
  absl::Status Respond(const KvResult& result);                         // Likewise, or returns its error.
  absl::Status Respond(const google::protobuf::MessageLite& response);  // Adds no header.

 private:
  Task Run();
  Task Serve();
  [[nodiscard]] Payload CommandOf(CommandKind kind, std::string_view body, WallTime now) const;
  [[nodiscard]] std::size_t MaxCommandBytes() const;
  void SetResponse(EncodedMessage response);
  void FreeRequest();

  CallState state_;
  CallWaiter waiter_;
  CallAdmission admission_{state_};
  CallAuth auth_{state_};
  RaftSubmitter raft_;
  CallTelemetry telemetry_;
  ServerCall& server_call_;
  EncodedMessage response_;

  alignas(16) std::array<char, 1024> first_block_;  // Fits an ordinary parsed put or get.
  google::protobuf::Arena arena_{first_block_.data(), first_block_.size()};
  FrameStack frames_;  // Separate from the arena, which is reset while the handler waits.
  Task task_;
};

}  // namespace cairn::kv::api
