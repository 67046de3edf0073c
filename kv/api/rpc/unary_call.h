#pragma once

#include <absl/status/status.h>
#include <google/protobuf/arena.h>
#include <grpcpp/server_context.h>
#include <grpcpp/support/byte_buffer.h>

#include <atomic>
#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "kv/api/async/mailbox.h"
#include "kv/api/backend/backend.h"
#include "kv/api/protocol/errors.h"
#include "kv/api/protocol/methods.h"
#include "kv/api/protocol/wire.h"
#include "kv/api/rpc/client_metadata.h"
#include "kv/api/rpc/gathered_requests.h"
#include "kv/apply/kv_result.h"
#include "kv/model/command.h"
#include "kv/model/session_command.h"
#include "kv/telemetry/trace/request.h"
#include "raft/transport/grpc/arena_message.h"

namespace cairn::kv::api {

// One unary request on its way through the server. A service is a function that takes one of these, looks at
// the request, and either ends it at once (Answer, Refuse) or names what it waits for and the step that goes
// on then. Every step runs on the thread of the call's poller, so a call needs no lock; what it waits for may
// answer on any thread.
//
// Each call ends with exactly one Answer() or Refuse(); nothing may be done with it afterwards.
class UnaryCall : private Mail {
 public:
  using Step = void (*)(UnaryCall& call);

  [[nodiscard]] Backend& backend() { return backend_; }
  [[nodiscard]] MethodIndex method() const { return method_; }

  // The request as the client encoded it. Like what Parse() returns, until Propose() or the end of the call.
  [[nodiscard]] std::string_view request_bytes() const { return request_.bytes(); }

  // The request as an object, in the call's arena; null, and the call refused, if it is malformed.
  template <class Request>
  Request* Parse();
  // What Parse() returned, for later steps. REQUIRES: Parse<Request>() succeeded.
  template <class Request>
  [[nodiscard]] const Request& parsed() const {
    return *static_cast<const Request*>(parsed_);
  }

  // A new message in the call's arena, which parsed() returns from now on.
  template <class Message>
  Message& ReplaceParsed() {
    auto* message = NewArenaMessage<Message>(&arena_);
    parsed_ = message;
    return *message;
  }

  [[nodiscard]] const Caller& caller() const { return caller_; }
  // For reads: true, and the call refused, unless the caller meets `requirement`. It is checked again before
  // the response leaves, which therefore holds nothing that was written after a revocation.
  [[nodiscard]] bool Denied(Requirement requirement);

  // Whether the request stands in a session: then it may have been made before, and only applying it tells.
  [[nodiscard]] bool in_session() const { return place_.session != SessionId{0}; }

  // True, and the call refused, if the request is too large to be proposed.
  [[nodiscard]] bool RefusedAsTooLarge();
  // For metrics: it is a transaction that only reads.
  void SetReadOnly() { read_only_ = true; }

  // Replicates the request as it was received, at its place in the client's session if it has one, and
  // answers with its result. One proposal for each call: a place is that of one command.
  void Propose(CommandKind kind);
  // The same, but goes on with `next`, which finds the result in result().
  void ProposeThen(CommandKind kind, Step next);
  // The same with another request than the client's.
  void ProposeMade(CommandKind kind, std::string_view request, Step next);
  // Something that the client has not asked for, and that has no place in its session.
  void ProposeBeside(CommandKind kind, std::string_view request, Step next);
  // Waits for a linearizable point, then goes on with `next`.
  void AfterReadBarrier(Step next);
  // Takes a slot for somebody else's callback: exactly one Wake() must follow, from any thread.
  void Wait(Step next);
  void Wake(absl::Status status, std::unique_ptr<raft::ApplyResult> result = nullptr);
  // Runs `job` on a worker's thread; `next` finds what it returned in result(). Refused if too much waits
  // there already, and not begun if nobody waits for the answer by then.
  void OnWorker(Worker& worker, absl::AnyInvocable<absl::StatusOr<KvResult>(Backend&)> job, Step next);

  // In a step after a wait: true, and the call refused, if the wait failed or the client has gone.
  [[nodiscard]] bool RefusedAfterWait();
  [[nodiscard]] const absl::Status& wait_status() const { return wait_status_; }
  [[nodiscard]] KvResult& result() { return static_cast<KvResult&>(*result_); }
  // Set when the client has gone. While the call waits, any thread may look.
  [[nodiscard]] const std::atomic<bool>& gone() const { return gone_; }

  // Whether there is memory for a response of this size; then it is taken. A small one always fits.
  [[nodiscard]] bool MaybeHold(std::size_t bytes) {
    return bytes <= share_.bytes() || share_.MaybeGrow(bytes - share_.bytes());
  }
  void Answer(Revision revision, const EncodedMessage& body);  // With a header of this member.
  void Answer(const google::protobuf::MessageLite& response);  // Header, if any, is in it already.
  void Refuse(const absl::Status& status);

  // Any thread: the gate that held this call's answer has opened.
  void LetGo() { mailbox_.Push(*this); }
  // Whose call it is: the same for all calls of one connection. Any thread, while the call is held.
  [[nodiscard]] virtual std::string Peer() const = 0;

 protected:
  UnaryCall(Backend& backend, Mailbox& mailbox, GatheredRequests& raft)
      : backend_(backend), mailbox_(mailbox), raft_(raft) {}
  virtual ~UnaryCall() = default;

  // For the transport, in this order: Begin(), which runs `service` or refuses; after SendAndEnd() has been
  // called and all is sent, End(). Then the object may be used for another call.
  void Begin(MethodIndex method, Step service, grpc::ServerContext& context, const grpc::ByteBuffer& request);
  void SetGone();  // The client has cancelled or vanished.
  // Answered or refused, and SendAndEnd() was called: the gate may keep an answer back.
  [[nodiscard]] bool ended() const { return ended_ && !held_; }
  void End();

  virtual void SendAndEnd(const grpc::ByteBuffer& response, const grpc::Status& status) = 0;
  // What the call has waited for is there: GoOn() is due, now or later.
  virtual void OnWoken() { GoOn(); }
  void GoOn();

 private:
  void OnMail() final;
  bool Admit(const grpc::ServerContext& context, const grpc::ByteBuffer& request);
  void Finish(const grpc::ByteBuffer& response, const absl::Status& status);
  void WaitForAdmission();
  void Authenticate(bool after_barrier);
  void FinishIfPermitted(const grpc::ByteBuffer& response);
  void Send(const grpc::ByteBuffer& response, const grpc::Status& status);
  void SendHeld();
  [[nodiscard]] bool DeadlineIsOver() const { return deadline_ <= std::chrono::steady_clock::now(); }
  [[nodiscard]] absl::Status StillWanted() const;  // Any thread, while the call waits.
  [[nodiscard]] Payload CommandOf(CommandKind kind, std::string_view request) const;
  void DropRequest();
  void ProposeCommand(Payload command, Step next);
  void Submit(Payload command, Step next);
  void WakeWith(absl::StatusOr<std::unique_ptr<raft::ApplyResult>> result);
  void WakeAfterBarrier(absl::Status status);
  [[nodiscard]] bool IsTooLarge(std::size_t command_bytes) const;
  [[nodiscard]] bool WaitsForLeader(const absl::Status& status) const;
  [[nodiscard]] LeaderWait::Limit leader_limit() const;

  Backend& backend_;
  Mailbox& mailbox_;
  GatheredRequests& raft_;

  MethodIndex method_ = 0;
  Step service_ = nullptr;
  const grpc::ServerContext* context_of_call_ = nullptr;
  std::string_view token_;
  std::string_view api_version_;
  std::string_view traceparent_;
  trace::Progress progress_;
  std::string first_key_;  // A copy, since the request is dropped when it is proposed.
  bool require_leader_ = false;
  Payload submitted_;  // While it is in flight.
  Caller caller_;
  std::optional<Requirement> requirement_;
  bool admitted_ = false;   // It got as far as authentication.
  bool in_flight_ = false;  // The RequestQueue has admitted it.
  bool read_only_ = false;
  bool proposed_ = false;  // Then the applier has authorised it.
  std::string audited_request_;
  ReceivedMessage request_;
  const void* parsed_ = nullptr;
  SessionPlace place_;  // Without a session: none.
  std::chrono::steady_clock::time_point began_;
  std::chrono::steady_clock::time_point deadline_;  // Does not change from Begin() to End().
  std::size_t request_bytes_ = 0;
  std::size_t response_file_bytes_ = 0;  // The part of the response that needs no memory.
  AnswerShare share_{backend_.answers};  // What the answer holds, until it has left.
  std::atomic<bool> gone_{false};
  bool ended_ = false;

  struct ReadyAnswer {
    grpc::ByteBuffer response;
    grpc::Status status;
  };
  std::optional<ReadyAnswer> held_;  // While the gate keeps it back.

  Step next_ = nullptr;
  absl::Status wait_status_;
  std::unique_ptr<raft::ApplyResult> result_;

  // The requests of ordinary puts and gets fit the first block, which is never given back.
  static constexpr std::size_t kFirstBlock = 1024;
  alignas(16) std::array<char, kFirstBlock> first_block_;
  google::protobuf::Arena arena_{first_block_.data(), first_block_.size()};
};

// What a client says beside its request: whether it asks for a leader, which API version it speaks, and where
// the request stands in a session.
struct ClientMetadata {  // Views into the context.
  bool require_leader = false;
  std::string_view api_version;
  std::string_view token;
  std::string_view traceparent;
  SessionMetadata session;
};
ClientMetadata ReadMetadata(const grpc::ServerContext& context);

template <class Request>
Request* UnaryCall::Parse() {
  auto* request = NewArenaMessage<Request>(&arena_);
  const std::string_view bytes = request_bytes();
  if (!request->ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) {
    Refuse(MalformedRequest(Request::descriptor()->name()));
    return nullptr;
  }
  parsed_ = request;
  return request;
}

}  // namespace cairn::kv::api
