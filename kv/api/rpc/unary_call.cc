#include "kv/api/rpc/unary_call.h"

#include <algorithm>

#include "kv/api/rpc/call_admission.h"
#include "kv/apply/authorize.h"
#include "kv/model/errors.h"

namespace cairn::kv::api {

Awaitable RaftSubmitter::Propose(Payload command) {
  in_flight_ = command;
  call_.progress.proposed = true;
  call_.progress.index.reset();
  if (call_.progress.resumed) call_.progress.submitted = trace::Clock::now();
  batch_.Propose(call_.flow, std::move(command),
                 [this](absl::StatusOr<std::unique_ptr<raft::ApplyResult>> result) {
                   Payload submitted = std::exchange(in_flight_, {});
                   if (!ShouldRetry(result.status())) return OnApplied(std::move(result));
                   call_.backend.leader_wait.Propose(RetryLimit(), call_.flow, std::move(submitted),
                                                     [this](auto later) { OnApplied(std::move(later)); });
                 });
  // An applied write cannot be undone, and a client whose deadline has just passed may still get the result.
  return waiter_.Wait().IgnoreCancellation();
}

void RaftSubmitter::OnApplied(absl::StatusOr<std::unique_ptr<raft::ApplyResult>> result) {
  if (!result.ok()) return waiter_.Wake(result.status());
  if (*result != nullptr) call_.progress.index = (*result)->log_index;
  waiter_.Wake(absl::OkStatus(), std::unique_ptr<KvResult>(static_cast<KvResult*>(result->release())));
}

Awaitable RaftSubmitter::ReadBarrier() {
  if (raft::Group* const own = call_.backend.deps.own_group;
      own != nullptr && call_.method.needs != Needs::kKeys) {
    call_.backend.leader_wait.Retry(
        RetryLimit(), [own](raft::ReadDone done) { own->ReadBarrier(std::move(done)); },
        raft::ReadDone([this](absl::Status status) { OnConfirmed(std::move(status)); }));
    return waiter_.Wait();
  }
  batch_.ReadBarrier([this](absl::Status status) {
    if (!ShouldRetry(status)) return OnConfirmed(std::move(status));
    call_.backend.leader_wait.ReadBarrier(RetryLimit(),
                                          [this](absl::Status later) { OnConfirmed(std::move(later)); });
  });
  return waiter_.Wait();
}

void RaftSubmitter::OnConfirmed(absl::Status status) {
  call_.progress.confirmed = trace::Clock::now();
  call_.progress.resumed.reset();
  waiter_.Wake(std::move(status));
}

bool RaftSubmitter::ShouldRetry(const absl::Status& status) const {
  return (LeaderWait::IsNoLeader(status) && !call_.metadata.require_leader) || LeaderWait::IsOverload(status);
}

LeaderWait::Limit RaftSubmitter::RetryLimit() const {
  const auto timeout = call_.backend.options.leader_timeout;
  return {.deadline = std::min(call_.deadline, call_.began + timeout),
          .wait = !call_.metadata.require_leader,
          .cancelled = &call_.cancelled,
          .overload_deadline = std::min(call_.deadline, std::chrono::steady_clock::now() + timeout)};
}

namespace {

// The frequent calls, which are paced and measure the load.
bool IsKvCall(const ServerCall& call) { return call.method().service == services::kKv; }

CompletionPacer* PacerOf(ServerCall& call) {
  if (!IsKvCall(call)) return nullptr;
  return call.method().reads ? &call.poller().reads() : &call.poller().writes();
}

class UnaryDriver final : public StreamDriver {
 public:
  explicit UnaryDriver(ServerCall& call) : call_(call) {}
  ~UnaryDriver() override {
    if (unary_ && IsKvCall(call_)) call_.poller().KvCallEnded();
  }

  void Start() override { call_.Read(); }
  void OnRead(const Bytes& message) override {
    if (IsKvCall(call_)) call_.poller().KvCallBegan();
    unary_.emplace(call_, message);
  }
  void OnHalfClosed() override { call_.Finish(RequestMissing()); }
  void OnCancelled() override {
    if (unary_) unary_->Cancel();
    call_.backend().metrics.CountCancelled();
  }
  [[nodiscard]] bool TryDetach() override { return !unary_ || unary_->done(); }

 private:
  ServerCall& call_;

  std::optional<UnaryCall> unary_;
};

}  // namespace

std::unique_ptr<StreamDriver> UnaryCall::MakeDriver(ServerCall& call) {
  return std::make_unique<UnaryDriver>(call);
}

UnaryCall::UnaryCall(ServerCall& call, const Bytes& request)
    : state_{.backend = call.backend(),
             .context = call.context(),
             .request = request,
             .flow = call.context().connection->last_flow,
             .share = ResponseReservation(call.backend().response_memory)},
      waiter_(state_, call.poller().completions(), PacerOf(call)),
      raft_(state_, waiter_, call.poller().raft()),
      telemetry_(state_, call.poller().load()),
      server_call_(call),
      task_(Run()) {
  task_.Start();
}

Task UnaryCall::Run() {
  absl::Status status = co_await Serve();
  if (!status.ok()) {
    status = ForGoClient(ToEtcdError(status), state_.method, state_.metadata.api_version);
    SetResponse({});
  }
  CAIRN_ASSERT(!response_.empty() || !status.ok(), "a handler returned OK without a response");
  auth_.Audit(status, status.ok() ? std::string_view() : telemetry_.FirstKey());
  const std::size_t bytes = SizeOf(response_);
  telemetry_.RecordEnd(auth_, status, bytes);
  if (bytes >= kLargeResponse) server_call_.TrackLargeResponse();
  status.ok() ? server_call_.WriteAndFinish(std::move(response_)) : server_call_.Finish(status);

  // A client that does not read holds its response, but neither its request nor a slot.
  FreeRequest();
  state_.result.reset();
  state_.disk_claim = {};
  admission_.Leave();
  co_return status;
}

Task UnaryCall::Serve() {
  CAIRN_CO_RETURN_IF_ERROR(admission_.Check());
  if (!admission_.TryEnter()) {
    const absl::Status admitted = co_await admission_.WaitForSlot(waiter_);
    if (admitted == errors::TooManyRequests()) admission_.CountRejection();
    if (!admitted.ok()) co_return admitted;
    CAIRN_CO_RETURN_IF_ERROR(admission_.Recheck());
  }
  if (WaitsForStart(backend(), state_.method)) {
    CAIRN_CO_RETURN_IF_ERROR(co_await admission_.WaitForStart(waiter_));
    CAIRN_CO_RETURN_IF_ERROR(admission_.Recheck());
  }

  std::optional<absl::Status> authenticated = auth_.Authenticate(/*after_barrier=*/false);
  if (!authenticated.has_value()) {
    CAIRN_CO_RETURN_IF_ERROR(co_await ReadBarrier());
    authenticated = auth_.Authenticate(/*after_barrier=*/true);
  }
  if (authenticated->ok() && backend().access.audited_keys().ReadsLease(state_.method))
    CAIRN_CO_RETURN_IF_ERROR(co_await ReadBarrier());
  auth_.FindAuditedKeys();
  if (!authenticated->ok()) co_return *authenticated;
  state_.flow = telemetry_.connection().FlowOf(caller().principal.user);

  CAIRN_CO_RETURN_IF_ERROR(co_await state_.method.unary(*this));
  co_return auth_.Reauthorize();
}

Awaitable UnaryCall::Propose(CommandKind kind, std::optional<std::string_view> body, ProposeAs sender) {
  const std::string_view bytes = body.value_or(request_bytes());
  const WallTime now = backend().options.wall_clock();
  if (sender == ProposeAs::kServer)
    return raft_.Propose(AsRoot(*backend().access.state(), EncodeCommand(kind, bytes, now)));
  Payload command = CommandOf(kind, bytes, now);
  if (!body) {  // Otherwise a waiting write would be in memory three times.
    telemetry_.SaveFirstKey();
    FreeRequest();
  }
  if (command.size() - ClockReadingSize(kind, now) > MaxCommandBytes())
    return waiter_.Fail(errors::RequestTooLarge());
  state_.proposed_as_caller = true;
  return raft_.Propose(backend().access.AsUser(caller().principal, std::move(command)));
}

Payload UnaryCall::CommandOf(CommandKind kind, std::string_view body, WallTime now) const {
  return in_session() ? EncodeInSession(state_.session, kind, body, now) : EncodeCommand(kind, body, now);
}

std::size_t UnaryCall::MaxCommandBytes() const {
  return state_.backend.options.max_request_bytes + (in_session() ? kSessionOverhead : 0);
}

bool UnaryCall::IsTooLargeToPropose() const {
  // The envelope has the same size for every kind and body, and is far smaller than half the limit.
  return state_.request_size >= state_.backend.options.max_request_bytes / 2 &&
         CommandOf(CommandKind::kPut, {}, kUnknownTime).size() + state_.request_size > MaxCommandBytes();
}

Awaitable UnaryCall::RunOn(BlockingPool& worker, absl::FunctionRef<absl::StatusOr<KvResult>(Backend&)> job) {
  const auto run = [this, job] {
    state_.progress.resumed = trace::Clock::now();
    if (backend().stopping.load()) return waiter_.Wake(errors::Stopped());
    if (absl::Status status = CheckCancelled(); !status.ok()) return waiter_.Wake(std::move(status));
    absl::StatusOr<KvResult> value = job(backend());
    // The job of a cancelled call may have stopped halfway.
    if (!value.ok()) return waiter_.Wake(cancelled() ? RequestCanceled() : value.status());
    if (!value->reservation.counted()) {
      value->reservation = ResponseReservation(backend().response_memory);
      if (absl::Status status = value->reservation.Finalize(value->body); !status.ok())
        return waiter_.Wake(std::move(status));
    }
    waiter_.Wake(absl::OkStatus(), std::make_unique<KvResult>(*std::move(value)));
  };
  return worker.Run(run, state_.flow) ? waiter_.Wait() : waiter_.Fail(errors::TooManyRequests());
}

absl::Status UnaryCall::Respond(Revision revision, const EncodedMessage& body) {
  // Corruption was found, or a load began, during the call. A write may have been applied elsewhere: its
  // outcome is unknown.
  const absl::Status serves = backend().CheckServes(state_.method);
  if (!serves.ok() && serves != errors::Stalled()) return errors::Stopped();
  auth_.NoteResponse(revision, body);
  SetResponse(EncodeResponse(backend().Header(revision), body));
  return absl::OkStatus();
}

absl::Status UnaryCall::Respond(const KvResult& result) {
  return result.status.ok() ? Respond(result.revision, result.body) : result.status;
}

absl::Status UnaryCall::Respond(const google::protobuf::MessageLite& response) {
  response_ = EncodeMessage(response);
  return state_.share.Finalize(response_);  // Such as a large role, which many clients could ask for at once.
}

void UnaryCall::SetResponse(EncodedMessage response) {
  response_ = std::move(response);
  state_.share.Set(MemoryBytesOf(response_));
}

void UnaryCall::FreeRequest() {
  arena_.Reset();
  state_.request = {};
}

}  // namespace cairn::kv::api
