#include "kv/api/rpc/unary_call.h"

#include <grpc/support/time.h>

#include <array>
#include <cstdint>
#include <utility>

#include "kv/api/protocol/wire.h"
#include "kv/api/rpc/call_telemetry.h"
#include "kv/model/errors.h"
#include "raft/base/assert.h"
#include "raft/base/utf8.h"
#include "raft/replica/lane.h"

namespace cairn::kv::api {
namespace {

using std::chrono::steady_clock;

// From here on a deadline is as good as none. A client may name one that is too far for nanoseconds.
constexpr std::int64_t kFarSeconds = std::int64_t{10} * 365 * 24 * 3600;

// Once, at the beginning: a system clock that is set meanwhile neither ends a request nor keeps it.
steady_clock::time_point ToSteadyClock(gpr_timespec deadline, steady_clock::time_point now) {
  const gpr_timespec left = gpr_time_sub(deadline, gpr_now(deadline.clock_type));
  if (left.tv_sec >= kFarSeconds) return steady_clock::time_point::max();
  return now + std::chrono::seconds(left.tv_sec) + std::chrono::nanoseconds(left.tv_nsec);
}

// `etcdctl endpoint health` is a read of the key "health", and so is ours.
bool IsSignOfLife(const MethodInfo& method, const grpc::ByteBuffer& request) {
  constexpr std::string_view kHealthRead = "\x0a\x06health";
  return method.urgent || (request.Length() == kHealthRead.size() && method.name == "Range" &&
                           Contiguous(request).bytes() == kHealthRead);
}

}  // namespace

ClientMetadata ReadMetadata(const grpc::ServerContext& context) {
  ClientMetadata metadata;
  for (const auto& [key, value] : context.client_metadata()) {
    const std::string_view name(key.data(), key.size());
    const std::string_view text(value.data(), value.size());
    if (name == "hasleader") metadata.require_leader = text == "true";
    if (name == "client-api-version") metadata.api_version = text;
    if (name == "token" || (name == "authorization" && metadata.token.empty())) metadata.token = text;
    if (name == "traceparent") metadata.traceparent = text;
    if (name.starts_with(kSessionMetadata)) metadata.session.Take(name, text);
  }
  metadata.token = WithoutBearer(metadata.token);
  return metadata;
}

void UnaryCall::Begin(MethodIndex method, Step service, grpc::ServerContext& context,
                      const grpc::ByteBuffer& request) {
  method_ = method;
  service_ = service;
  context_of_call_ = &context;
  began_ = steady_clock::now();
  deadline_ = ToSteadyClock(context.raw_deadline(), began_);
  request_bytes_ = request.Length();
  backend_.unanswered.Begin();
  backend_.metrics.Started(method);
  backend_.metrics.Received(method, request_bytes_);
  // First: whoever is told to try again later should not be, by a server that stops.
  if (backend_.stopping.load()) return Refuse(errors::Stopped());
  if (!Admit(context, request)) return;
  const raft::Lane lane =
      IsSignOfLife(Methods()[method], request) ? raft::Lane::kUrgent : raft::Lane::kOrdinary;
  in_flight_ = backend_.requests.MaybeEnter(request_bytes_, lane);
  in_flight_ ? Authenticate(false) : WaitForAdmission();
}

void UnaryCall::WaitForAdmission() {
  Wait([](UnaryCall& call) {
    call.in_flight_ = call.wait_status_.ok();
    if (call.RefusedAfterWait()) return;
    if (call.backend_.stopping.load()) return call.Refuse(errors::Stopped());
    const absl::Status fit = call.backend_.CheckFitness(Methods()[call.method_]);
    fit.ok() ? call.Authenticate(false) : call.Refuse(fit);
  });
  if (backend_.requests.Wait(request_, gone_, [this](absl::Status status) { Wake(std::move(status)); }))
    return;
  next_ = nullptr;
  Refuse(errors::TooManyRequests());
}

void UnaryCall::Authenticate(bool after_barrier) {
  AccessControl::Admission admission = backend_.access.Admit(method_, *context_of_call_, token_);
  if (admission.may_be_stale && !after_barrier &&
      (admission.login_pending || backend_.deps.group.has_leader())) {
    return AfterReadBarrier([](UnaryCall& call) {
      if (!call.RefusedAfterWait()) call.Authenticate(true);
    });
  }
  caller_ = std::move(admission.caller);
  audited_request_ = backend_.access.DescribeForAudit(method_, request_bytes());
  admitted_ = true;
  if (!admission.status.ok()) return Refuse(admission.status);
  service_(*this);
}

bool UnaryCall::Denied(Requirement requirement) {
  const absl::Status status =
      backend_.access.Check(caller_, RuleFor(method_).need, requirement_.emplace(std::move(requirement)));
  if (!status.ok()) Refuse(status);
  return !status.ok();
}

void UnaryCall::FinishIfPermitted(const grpc::ByteBuffer& response) {
  const Need need = RuleFor(method_).need;
  if (!proposed_ && (need == Need::kPermission || requirement_) &&
      Denied(std::move(requirement_).value_or(nullptr)))
    return;
  Finish(response, absl::OkStatus());
}

bool UnaryCall::Admit(const grpc::ServerContext& context, const grpc::ByteBuffer& request) {
  const ClientMetadata metadata = ReadMetadata(context);
  api_version_ = metadata.api_version;
  traceparent_ = metadata.traceparent;
  require_leader_ = metadata.require_leader;
  if (!IsUtf8(metadata.api_version)) {
    backend_.metrics.CountClient(Shape::kUnary, "");
    Refuse(InvalidClientApiVersion());
    return false;
  }
  backend_.metrics.CountClient(Shape::kUnary, metadata.api_version);
  if (metadata.require_leader && !backend_.deps.group.has_leader()) {
    Refuse(errors::NoLeader());
    return false;
  }
  if (!Methods()[method_].by_learners && backend_.IsLearner()) {
    Refuse(errors::NotSupportedForLearner());
    return false;
  }
  if (const absl::Status unfit = backend_.CheckFitness(Methods()[method_]); !unfit.ok()) {
    Refuse(unfit);
    return false;
  }
  const std::size_t limit = backend_.options.receive_limit();
  if (request.Length() > limit) {
    Refuse(MessageTooLarge(request.Length(), limit));
    return false;
  }
  if (DeadlineIsOver()) {
    Refuse(DeadlinePassed());
    return false;
  }
  absl::StatusOr<SessionPlace> place = metadata.session.PlaceFor(Methods()[method_]);
  if (!place.ok()) {
    Refuse(place.status());
    return false;
  }
  place_ = *place;
  token_ = metadata.token;
  request_ = Contiguous(request);
  return true;
}

void UnaryCall::SetGone() {
  gone_ = true;
  backend_.metrics.CountGone();
}

void UnaryCall::Propose(CommandKind kind) {
  Payload command = CommandOf(kind, request_bytes());
  first_key_ = FirstKeyOf(Methods()[method_], request_bytes());
  DropRequest();  // Else what waits under load would be in memory three times.
  ProposeCommand(std::move(command), [](UnaryCall& call) {
    // Not RefusedAfterWait(): a client whose deadline has just passed may still receive it, and there is
    // nothing left to save.
    if (!call.wait_status_.ok()) return call.Refuse(call.wait_status_);
    const KvResult& result = call.result();
    if (!result.status.ok()) return call.Refuse(result.status);
    call.Answer(result.revision, result.body);
  });
}

void UnaryCall::ProposeThen(CommandKind kind, Step next) { ProposeMade(kind, request_bytes(), next); }

void UnaryCall::ProposeMade(CommandKind kind, std::string_view request, Step next) {
  ProposeCommand(CommandOf(kind, request), next);
}

Payload UnaryCall::CommandOf(CommandKind kind, std::string_view request) const {
  return in_session() ? EncodeInSession(place_, kind, request) : EncodeCommand(kind, request);
}

void UnaryCall::ProposeBeside(CommandKind kind, std::string_view request, Step next) {
  Submit(backend_.access.AsRoot(EncodeCommand(kind, request)), next);
}

bool UnaryCall::IsTooLarge(std::size_t command_bytes) const {
  return command_bytes > backend_.options.max_request_bytes + (in_session() ? kSessionOverhead : 0);
}

bool UnaryCall::RefusedAsTooLarge() {
  // The envelope has the same size for every kind and body, and is far smaller than half the limit.
  const std::size_t bytes = request_bytes().size();
  if (bytes < backend_.options.max_request_bytes / 2) return false;
  if (!IsTooLarge(CommandOf(CommandKind::kPut, {}).size() + bytes)) return false;
  Refuse(errors::RequestTooLarge());
  return true;
}

void UnaryCall::ProposeCommand(Payload command, Step next) {
  if (IsTooLarge(command.size())) return Refuse(errors::RequestTooLarge());
  proposed_ = true;
  Submit(backend_.access.AsUser(caller_.principal, std::move(command)), next);
}

void UnaryCall::Submit(Payload command, Step next) {
  Wait(next);
  submitted_ = command;
  progress_.proposed = true;
  progress_.index.reset();
  if (progress_.resumed) progress_.submitted = steady_clock::now();
  raft_.Propose(std::move(command), [this](absl::StatusOr<std::unique_ptr<raft::ApplyResult>> result) {
    Payload submitted = std::exchange(submitted_, {});
    if (!WaitsForLeader(result.status())) return WakeWith(std::move(result));
    backend_.leader_wait.Propose(leader_limit(), std::move(submitted),
                                 [this](auto later) { WakeWith(std::move(later)); });
  });
}

void UnaryCall::WakeWith(absl::StatusOr<std::unique_ptr<raft::ApplyResult>> result) {
  if (!result.ok()) return Wake(result.status());
  if (*result != nullptr) progress_.index = (*result)->log_index;
  Wake(absl::OkStatus(), *std::move(result));
}

void UnaryCall::WakeAfterBarrier(absl::Status status) {
  progress_.confirmed = steady_clock::now();
  progress_.resumed.reset();
  Wake(std::move(status));
}

bool UnaryCall::WaitsForLeader(const absl::Status& status) const {
  return (LeaderWait::Applies(status) && !require_leader_) || LeaderWait::IsOverload(status);
}

LeaderWait::Limit UnaryCall::leader_limit() const {
  const auto timeout = backend_.options.leader_timeout;
  return {.deadline = std::min(deadline_, began_ + timeout),
          .wait = !require_leader_,
          .gone = &gone_,
          .overload_deadline = std::min(deadline_, steady_clock::now() + timeout)};
}

void UnaryCall::AfterReadBarrier(Step next) {
  Wait(next);
  raft_.ReadBarrier([this](absl::Status status) {
    if (!WaitsForLeader(status)) return WakeAfterBarrier(std::move(status));
    backend_.leader_wait.ReadBarrier(leader_limit(),
                                     [this](absl::Status later) { WakeAfterBarrier(std::move(later)); });
  });
}

void UnaryCall::Wait(Step next) {
  CAIRN_ASSERT(next_ == nullptr, "a call waits for one thing at a time");
  next_ = next;
}

void UnaryCall::Wake(absl::Status status, std::unique_ptr<raft::ApplyResult> result) {
  wait_status_ = std::move(status);
  result_ = std::move(result);
  mailbox_.Push(*this);
}

void UnaryCall::OnMail() {
  CAIRN_ASSERT(next_ != nullptr, "woken without waiting");
  // What the result holds is this call's from here on, also when its body goes on as the answer.
  if (result_ != nullptr) share_.TakeOver(result().share);
  OnWoken();
}

void UnaryCall::GoOn() {
  if (progress_.confirmed && !progress_.resumed) progress_.resumed = steady_clock::now();
  std::exchange(next_, nullptr)(*this);
}

void UnaryCall::OnWorker(Worker& worker, absl::AnyInvocable<absl::StatusOr<KvResult>(Backend&)> job,
                         Step next) {
  Wait(next);
  const bool accepted = worker.Run([this, job = std::move(job)]() mutable {
    progress_.resumed = steady_clock::now();
    // What has not begun need not delay a stop.
    if (backend_.stopping.load()) return Wake(errors::Stopped());
    if (absl::Status wanted = StillWanted(); !wanted.ok()) return Wake(std::move(wanted));
    absl::StatusOr<KvResult> result = job(backend_);
    // For a client that has gone the job may have stopped half-way.
    if (!result.ok()) return Wake(gone_ ? RequestCanceled() : result.status());
    if (!result->share.counted()) {
      result->share = AnswerShare(backend_.answers);
      if (absl::Status settled = result->share.Settle(result->body); !settled.ok())
        return Wake(std::move(settled));
    }
    Wake(absl::OkStatus(), std::make_unique<KvResult>(*std::move(result)));
  });
  if (accepted) return;
  next_ = nullptr;
  Refuse(errors::TooManyRequests());
}

absl::Status UnaryCall::StillWanted() const {
  if (gone_) return RequestCanceled();
  if (DeadlineIsOver()) return DeadlinePassed();
  return absl::OkStatus();
}

bool UnaryCall::RefusedAfterWait() {
  const absl::Status refusal = wait_status_.ok() ? StillWanted() : wait_status_;
  if (refusal.ok()) return false;
  Refuse(refusal);
  return true;
}

void UnaryCall::Answer(Revision revision, const EncodedMessage& body) {
  // Found out while the answer was being made. What a write did elsewhere nobody here can say.
  if (!backend_.CheckFitness(Methods()[method_]).ok()) return Refuse(errors::Stopped());
  response_file_bytes_ = SizeOf(body) - MemoryBytesOf(body);
  FinishIfPermitted(EncodeResponse(backend_.Header(revision), body));
}

void UnaryCall::Answer(const google::protobuf::MessageLite& response) {
  FinishIfPermitted(EncodeMessage(response));
}

void UnaryCall::Refuse(const absl::Status& status) {
  CAIRN_ASSERT(!status.ok(), "refused without a reason");
  Finish({}, ForGoClient(ToEtcdError(status), Methods()[method_], api_version_));
}

void UnaryCall::Finish(const grpc::ByteBuffer& response, const absl::Status& status) {
  CAIRN_ASSERT(!ended_, "a call ends once");
  ended_ = true;
  if (admitted_)
    backend_.access.Record(RuleFor(method_), caller_, context_of_call_, status, audited_request_);
  if (status.ok()) backend_.metrics.Sent(method_, response.Length());
  share_.Set(status.ok() ? response.Length() - response_file_bytes_ : 0);
  const steady_clock::time_point now = steady_clock::now();
  backend_.metrics.Handled(method_, status.code(), now - began_);
  if (admitted_) {
    // As in etcd, a write that was applied has succeeded, whatever its result.
    backend_.metrics.Served(read_only_ ? RpcMetrics::kReadOnlyTxn : method_,
                            status.ok() || (proposed_ && progress_.index.has_value()), now - began_);
  }
  if (WantsCall(backend_, now - began_)) {
    RecordCall(backend_, method_, *context_of_call_, caller_,
               {.traceparent = traceparent_,
                .began = began_,
                .ended = now,
                .progress = progress_,
                .code = status.code(),
                .request_bytes = request_bytes_,
                .response_bytes = response.Length(),
                .key = first_key_.empty() ? FirstKeyOf(Methods()[method_], request_bytes())
                                          : std::string_view(first_key_)});
  }
  if (backend_.gate.closed()) {
    held_ = ReadyAnswer{.response = response, .status = ToGrpcStatus(status)};
    next_ = [](UnaryCall& call) { call.SendHeld(); };
    if (backend_.gate.Hold(*this)) return;
    next_ = nullptr;
    held_.reset();
  }
  Send(response, ToGrpcStatus(status));
}

void UnaryCall::SendHeld() {
  const ReadyAnswer answer = *std::exchange(held_, std::nullopt);
  Send(answer.response, answer.status);
}

void UnaryCall::Send(const grpc::ByteBuffer& response, const grpc::Status& status) {
  std::optional<grpc::ByteBuffer> placeholder;
  if (const std::size_t bytes = response.Length();
      bytes >= kLargeAnswer &&
      (bytes >= ResponseHandoff::kAlwaysBytes || response_file_bytes_ > 0 || backend_.answers.full())) {
    placeholder = backend_.handoff.MaybeKeep(*context_of_call_, response, share_, /*placeholder_bytes=*/1);
  }
  SendAndEnd(placeholder ? *placeholder : response, status);
  // A client that does not take its answer holds the answer, but neither a place nor its request.
  DropRequest();
  result_.reset();
  backend_.unanswered.End();
  if (std::exchange(in_flight_, false)) backend_.requests.Leave(request_bytes_);
}

void UnaryCall::DropRequest() {
  parsed_ = nullptr;
  arena_.Reset();
  request_ = {};
}

void UnaryCall::End() {
  CAIRN_ASSERT(ended_ && next_ == nullptr, "ended={} waiting={}", ended_, next_ != nullptr);
  share_.Set(0);
  place_ = {};
  caller_ = {};
  api_version_ = {};
  traceparent_ = {};
  progress_ = {};
  first_key_.clear();
  requirement_.reset();
  admitted_ = false;
  proposed_ = false;
  read_only_ = false;
  response_file_bytes_ = 0;
  wait_status_ = absl::OkStatus();
  gone_ = false;
  ended_ = false;
}

}  // namespace cairn::kv::api
