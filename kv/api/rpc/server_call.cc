#include "kv/api/rpc/server_call.h"

#include <functional>
#include <utility>

#include "kv/api/protocol/errors.h"
#include "kv/api/rpc/call_admission.h"
#include "kv/api/rpc/call_telemetry.h"
#include "kv/model/errors.h"
#include "raft/base/assert.h"
#include "raft/utf8/utf8.h"

namespace cairn::kv::api {

ServerCall::ServerCall(Poller& poller, CallStream& stream, CallContext&& context, MakeDriver make_driver)
    : poller_(poller), stream_(stream), context_(std::move(context)), make_driver_(make_driver) {}

ServerCall::~ServerCall() { driver_.reset(); }  // The driver may use the other fields.

CallStream::Handler& ServerCall::Begin(Poller& poller, CallStream& stream, CallContext&& context,
                                       MakeDriver make_driver) {
  poller.CallBegan();
  auto* const call = new ServerCall(poller, stream, std::move(context), make_driver);
  call->is_stream() ? call->AdmitStream() : call->StartDriver();
  return *call;
}

bool ServerCall::is_stream() const { return method_.is_served_as_stream(); }

void ServerCall::AdmitStream() {
  began_ = std::chrono::steady_clock::now();
  poller_.StreamBegan(*this);
  backend().streams.fetch_add(1, std::memory_order_relaxed);
  backend().metrics.Started(method_);
  const std::string_view api_version = context_.metadata.api_version;
  backend().metrics.CountClient(method_.type, IsUtf8(api_version) ? api_version : "");
  if (backend().draining.load(std::memory_order_acquire) && MustEndForDrain())
    return Finish(errors::Stopped());
  if (!IsUtf8(api_version)) return Finish(InvalidClientApiVersion());
  if (const absl::Status serves = CheckServesStream(); !serves.ok()) return Finish(serves);
  if (!WaitsForStart(backend(), method_)) return Authenticate(false);
  awaits_ = Awaited::kStartGate;
  HoldUntilStarted(backend(), context_, {}, done_, std::bind_front(&ServerCall::Resume, this));
}

absl::Status ServerCall::CheckServesStream() {
  const Method& method = method_;
  if (absl::Status role = CheckRole(backend(), method_); !role.ok())
    return ForGoClient(std::move(role), method, context_.metadata.api_version);
  absl::Status serves = backend().CheckServes(method_);
  if (!serves.ok() && !(serves == errors::Stalled() && method.forwarded_when_stalled)) return serves;
  return LacksRequiredLeader(backend(), context_) ? errors::NoLeader() : absl::OkStatus();
}

void ServerCall::StartDriver() {
  driver_ = make_driver_(*this);
  if (is_stream()) load_.emplace(poller_.load(), context_, caller_.principal.user);
  driver_->Start();
}

void ServerCall::Authenticate(bool after_barrier) {
  AccessControl::AuthResult admission = backend().access.Authenticate(context_);
  if (admission.may_be_stale && !after_barrier &&
      (admission.login_pending || backend().deps.group.has_leader())) {
    awaits_ = Awaited::kAuthBarrier;
    return poller_.raft().ReadBarrier(std::bind_front(&ServerCall::Resume, this));
  }
  caller_ = std::move(admission.caller);
  if (!admission.status.ok()) return Finish(admission.status);
  context_.connection->last_user = caller_.principal.user;
  stream_share_ = backend().limits.streams.TryTake(holder(), 1, method_.priority());
  backend().limits.streams.ReclaimFor(holder());
  if (stream_share_ == nullptr) return Finish(errors::TooManyRequests());
  StartDriver();
}

void ServerCall::Resume(absl::Status status) {
  awaited_status_ = std::move(status);
  poller_.completions().Push(*this);
}

void ServerCall::OnCompletion() {
  const bool after_barrier = std::exchange(awaits_, Awaited::kNothing) == Awaited::kAuthBarrier;
  if (!finish_called_ && !done_) {
    if (awaited_status_.ok()) awaited_status_ = CheckServesStream();
    awaited_status_.ok() ? Authenticate(after_barrier) : Finish(ToEtcdError(awaited_status_));
  }
  DestroyIfDone();
}

LeaderWait::Limit ServerCall::leader_limit() {
  const auto deadline = std::chrono::steady_clock::now() + backend().options.leader_timeout;
  // OnLeaderLost() ends the calls whose grace is longer than Raft's.
  const bool waits = !require_leader_ || TakesNoLeaderAsFinal(method_);
  return {.deadline = deadline, .wait = waits, .cancelled = &done_, .overload_deadline = deadline};
}

absl::Status ServerCall::Require(Requirement requirement) {
  requirement_ = std::move(requirement);
  return backend().access.Check(caller_, method_.access, requirement_);
}

// A stream is recorded with its first response or else its end, and again if a denial ends it.
void ServerCall::AuditStream(const absl::Status& status) {
  if (std::exchange(audited_, true) && !auth::IsDenial(status)) return;
  const bool has_revision = status.ok() && !audited_keys_.empty();
  Audit({.result = status,
         .first_key = audited_key_,
         .keys = audited_keys_,
         .revision = has_revision ? backend().deps.reader.current_revision() : Revision{0}});
}

bool ServerCall::FinishIfDenied() {
  const AccessLevel need = method_.access;
  if (!is_stream() || (need != AccessLevel::kPermission && need != AccessLevel::kBackup)) return false;
  const absl::Status status = backend().access.Check(caller_, need, requirement_);
  if (!status.ok()) Finish(status);
  return !status.ok();
}

void ServerCall::OnAuthChanged() {
  if (finish_called_ || done_ || driver_ == nullptr) return;
  driver_->OnAuthChanged();
  if (!requirement_) return;
  if (const absl::Status status = Require(requirement_); !status.ok()) Abort(status);
}

void ServerCall::Read() {
  CAIRN_ASSERT(!reading_, "one read at a time");
  if (finish_called_ || done_) return;
  reading_ = true;
  stream_.Read();
}

void ServerCall::OnMessage(const Bytes& message) {
  reading_ = false;
  if (finish_called_) return;
  const std::size_t bytes = message.view.size();
  const std::size_t limit = backend().options.receive_limit();
  if (is_stream()) backend().metrics.Received(method_, bytes);
  if (bytes > limit) return OnBadMessage(MessageTooLarge(bytes, limit));
  if (bytes > 0 && is_stream() && method_.type != RpcType::kBidiStream) {
    request_share_ = backend().limits.stream_request_bytes.TryTake(holder(), bytes, method_.priority());
    if (request_share_ == nullptr) return Finish(errors::TooManyRequests());
  }
  if (is_stream() && method_.type != RpcType::kBidiStream)
    audited_keys_ = backend().access.audited_keys().Find(method_, message.view);
  driver_->OnRead(message);
  CountLoad({.requests = 1, .received_bytes = bytes});
}

void ServerCall::OnHalfClosed() {
  reading_ = false;
  half_closed_ = true;
  if (!finish_called_) driver_->OnHalfClosed();
}

void ServerCall::OnBadMessage(const absl::Status& reason) {
  reading_ = false;
  if (finish_called_) return;
  if (!is_stream()) {
    backend().metrics.Started(method_);
    backend().metrics.Handled(method_, reason.code(), {});
  }
  Finish(reason);
}

void ServerCall::Write(EncodedMessage message) {
  CAIRN_ASSERT(!writing_ && !finish_called_, "writing={} finished={}", writing_, finish_called_);
  if (done_ || FinishIfDenied()) return;
  writing_ = true;
  if (is_stream()) {
    AuditStream(absl::OkStatus());
    const std::size_t bytes = SizeOf(message);
    backend().metrics.Sent(method_, bytes);
    CountLoad({.sent_bytes = bytes});
  }
  stream_.Write(std::move(message));
}

void ServerCall::OnWritten() {
  writing_ = false;
  if (!finish_called_) driver_->OnWritten();
}

void ServerCall::WriteAndFinish(EncodedMessage message) {
  Write(std::move(message));
  if (!finish_called_) Finish(absl::OkStatus());
}

void ServerCall::Finish(const absl::Status& status) {
  CAIRN_ASSERT(!finish_called_, "finished twice");
  finish_called_ = true;
  if (is_stream()) {
    AuditStream(status);
    CountEnd(status.code());
    if (load_ && status == errors::TooManyRequests()) load_->Add({.requests = 1, .rejected = 1});
  }
  if (!done_) return stream_.Finish(status);
  finishing_ = true;
  poller_.loop().Post([this] {
    finishing_ = false;
    DestroyIfDone();
  });
}

void ServerCall::Track(bool is_chunk) {
  tracked_ = !done_;
  if (tracked_) poller_.TrackResponse(stream_, is_chunk);
}

void ServerCall::UntrackResponse() {
  if (std::exchange(tracked_, false)) poller_.UntrackResponse(stream_);
}

void ServerCall::CountEnd(absl::StatusCode code) {
  counted_ = true;
  const auto now = std::chrono::steady_clock::now();
  backend().metrics.Handled(method_, code, now - began_);
  if (!ShouldTraceCall(backend(), now - began_)) return;
  TraceCall(backend(), context_, caller_,
            {.traceparent = context_.metadata.traceparent,
             .began = began_,
             .ended = now,
             .code = code,
             .may_be_slow = false});
}

void ServerCall::OnClosed(bool cancelled) {
  UntrackResponse();
  reading_ = writing_ = false;
  done_ = true;
  cancelling_ = true;
  if (driver_ && cancelled) driver_->OnCancelled();
  cancelling_ = false;
  DestroyIfDone();
}

void ServerCall::OnLeaderLost() {
  if (LacksRequiredLeader(backend(), context_)) Abort(errors::NoLeader());
}

void ServerCall::OnServiceLimited() {
  const absl::Status serves = backend().CheckServes(method_);
  if (serves.ok() || (serves == errors::Stalled() && method_.forwarded_when_stalled)) return;
  // Clients take Stalled() to mean that the call had no effect.
  Abort(serves == errors::Stalled() ? errors::Stopped() : serves);
}

bool ServerCall::MustEndForDrain() {
  constexpr std::chrono::milliseconds kShortStreamTime{500};
  const OnDrain rule = method_.on_drain;
  if (rule == OnDrain::kAborts || backend().stopping.load()) return true;
  return rule == OnDrain::kFinishesIfShort && !half_closed_ &&
         std::chrono::steady_clock::now() - began_ >= kShortStreamTime;
}

void ServerCall::OnServerStopping() {
  if (MustEndForDrain()) Abort(errors::Stopped());
}

// Only watches are ended: they change nothing, and can resume. Ending another stream could cost its client a
// lease, or hide the outcome of a write.
void ServerCall::OnStreamsReclaimed() {
  if (aborted_ || finish_called_ || done_ || method_.service != "etcdserverpb.Watch") return;
  if (!backend().limits.streams.Reclaims(stream_share_)) return;
  backend().limits.streams.CountRejection(holder());
  // A status would wait behind a response that the client may never read.
  if (!writing_) return Abort(errors::TooManyRequests());
  aborted_ = true;
  stream_.Cancel();
}

void ServerCall::CountLoad(const usage::Load& load) {
  if (load_ && !driver_->counts_own_load()) load_->Add(load);
}

void ServerCall::OnLoadDue() {
  if (!load_) return;
  driver_->OnLoadDue();
  load_->Flush();
}

void ServerCall::Abort(const absl::Status& reason) {
  if (finish_called_ || done_) return;
  aborted_ = true;
  if (driver_ == nullptr || !driver_->HandleAbort(reason)) Finish(reason);
}

void ServerCall::DestroyIfDone() {
  if (cancelling_ || !done_ || finishing_ || awaits_ != Awaited::kNothing) return;
  if (driver_ && !driver_->TryDetach()) return;  // Checked last, since success is final.
  if (is_stream()) {
    poller_.StreamEnded(*this);
    backend().streams.fetch_sub(1, std::memory_order_relaxed);
    if (!finish_called_) AuditStream(RequestCanceled());
    if (!counted_) CountEnd(absl::StatusCode::kCancelled);
  }
  Poller& poller = poller_;
  delete this;
  poller.CallEnded();
}

}  // namespace cairn::kv::api
