#include "kv/client/pipeline.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "raft/base/assert.h"
#include "raft/base/status.h"

namespace cairn::kv::client {
namespace {

using std::chrono::milliseconds;
using std::chrono::steady_clock;

// Each message batches the commands queued during the previous write. Every server accepts these sizes.
constexpr std::size_t kMessageBytes = std::size_t{256} << 10;
constexpr std::size_t kMessageCommands = 4096;
// Send() polls the stream once this many commands are unwritten, even if the window is not full.
constexpr std::size_t kBatch = 128;
constexpr milliseconds kLongPause{1000};
constexpr std::string_view kSilentMember = "the node stopped responding";

// Whether to resend the pending commands in the same session.
bool ShouldResend(const grpc::Status& status) {
  const std::string message = status.error_message();
  switch (status.error_code()) {
    case grpc::StatusCode::OK:
    case grpc::StatusCode::UNAVAILABLE:
    case grpc::StatusCode::INTERNAL:
    case grpc::StatusCode::UNKNOWN:
    case grpc::StatusCode::CANCELLED:
    case grpc::StatusCode::DEADLINE_EXCEEDED:
    case grpc::StatusCode::RESOURCE_EXHAUSTED:
      return true;
    case grpc::StatusCode::FAILED_PRECONDITION:  // An earlier command was lost, or the member is a learner.
      return message.starts_with("cairn: ") || message.ends_with("not supported for learner");
    default:
      return false;
  }
}

}  // namespace

absl::StatusOr<std::unique_ptr<Pipeline>> Pipeline::Open(Client& client, OnAnswer on_response,
                                                         const PipelineOptions& options) {
  absl::StatusOr<std::int64_t> session = client.caller().OpenSession(options.call);
  if (!session.ok()) return session.status();
  return std::unique_ptr<Pipeline>(new Pipeline(client.caller(), *session, std::move(on_response), options));
}

Pipeline::Pipeline(Caller& caller, std::int64_t session, OnAnswer on_response, const PipelineOptions& options)
    : caller_(caller),
      endpoints_(caller.endpoints()),
      session_(session),
      on_answer_(std::move(on_response)),
      options_(options),
      last_answer_(steady_clock::now()),
      rotation_(endpoints_.size(), endpoints_.Order().front(), steady_clock::now(),
                static_cast<std::uint64_t>(session)) {}

Pipeline::~Pipeline() {
  if (stream_ != nullptr) stream_->Close(queue_);
  stream_.reset();
  CloseQueue(wake_, queue_);
}

absl::Status Pipeline::Send(pb::RequestOp command) {
  if (ended_) return *ended_;
  const std::size_t bytes = command.ByteSizeLong();
  if (unanswered_.empty()) {
    CAIRN_RETURN_IF_ERROR(ReplaceIdleSession());
    RestartTimeouts();
  }
  unanswered_.push_back({.command = std::move(command), .bytes = bytes});
  bytes_ += bytes;
  // A slow caller gives too few steps to log in and reconnect before a token or the session expires.
  if (steady_clock::now() - paused_at_ > kLongPause) return Flush();
  // A small window must not wait until it is full, or the caller and the server would take turns.
  if (!IsFull() && unanswered_.size() - written_ < std::min(kBatch, options_.window / 4))
    return absl::OkStatus();
  CAIRN_RETURN_IF_ERROR(Step(steady_clock::now()));
  while (IsFull()) CAIRN_RETURN_IF_ERROR(Step(SteadyTime::max()));
  return absl::OkStatus();
}

absl::Status Pipeline::Flush() {
  while (!unanswered_.empty()) CAIRN_RETURN_IF_ERROR(Step(SteadyTime::max()));
  return ended_.value_or(absl::OkStatus());
}

absl::Status Pipeline::FlushUnless(absl::FunctionRef<bool(milliseconds wait)> await_input) {
  constexpr milliseconds kInterval{2};
  for (bool has_input = false; !has_input && !unanswered_.empty();) {
    const SteadyTime start = steady_clock::now();
    has_input = await_input(kInterval);
    const SteadyTime now = steady_clock::now();
    if (has_input && now - paused_at_ < kInterval) break;  // More frequent steps would slow a fast producer.
    paused_at_ += now - start;  // Unlike the caller's pauses, the wait counts towards the timeouts.
    CAIRN_RETURN_IF_ERROR(Step(now));
  }
  return ended_.value_or(absl::OkStatus());
}

absl::Status Pipeline::Step(SteadyTime deadline) {
  if (ended_) return *ended_;
  const SteadyTime now = steady_clock::now();
  // No I/O happens between steps, so the caller's pauses do not count towards the timeouts.
  last_answer_ += now - paused_at_;
  respond_by_ += now - paused_at_;
  if (now > last_answer_ + options_.patience) {
    ended_ = ToStatus({.code = absl::StatusCode::kUnavailable,
                       .message = last_trouble_.empty() ? "no response" : last_trouble_,
                       .endpoint = endpoints_.name(rotation_.endpoint()),
                       .advice = "the last commands may or may not have taken effect",
                       .outcome = Outcome::kUnknown});
    return *ended_;
  }
  if (stream_ == nullptr && now >= rotation_.open_at()) CAIRN_RETURN_IF_ERROR(OpenStream());
  WriteWhatWaits();
  if (stream_ != nullptr && !stream_->broken() && now >= respond_by_) {
    last_trouble_ = kSilentMember;
    stream_->Cancel();
    if (started_) silence_.Exceeded();
    respond_by_ = now + options_.silence;  // The stream's end comes soon.
  }
  const SteadyTime own = std::min(stream_ == nullptr ? rotation_.open_at() : respond_by_,
                                  last_answer_ + options_.patience + milliseconds(1));
  void* pointer = nullptr;
  bool ok = false;
  const auto got = queue_.AsyncNext(&pointer, &ok, ToSystem(std::min(deadline, own)));
  CAIRN_ASSERT(got != grpc::CompletionQueue::SHUTDOWN, "the queue is shut down only by the destructor");
  paused_at_ = steady_clock::now();
  if (got == grpc::CompletionQueue::TIMEOUT) return absl::OkStatus();
  OnTag(ToTag(pointer), ok);
  if (ToTag(pointer) == StreamTag::kRead && ok) CAIRN_RETURN_IF_ERROR(OnResponse());
  return stream_->ended() ? OnStreamEnd() : absl::OkStatus();
}

void Pipeline::RestartTimeouts() {
  last_answer_ = paused_at_ = steady_clock::now();
  silence_.Await(last_answer_);
  respond_by_ = last_answer_ + silence_.get();
}

// A hung member keeps its connection, so its stream is as silent as that of a member which awaits a slow
// commit. Waiting there for the raised limit could use up the patience although the others have recovered. A
// member that is alive responds to MemberList without a commit; an error is a response too.
bool Pipeline::MemberHangs() {
  grpc::ClientContext context;
  if (!token_.Attach(rotation_.endpoint(), options_.silence, context).ok()) return true;
  context.set_deadline(ToSystem(steady_clock::now() + options_.silence));
  pb::MemberListResponse response;
  const grpc::Status status =
      pb::Cluster::NewStub(endpoints_.channel(rotation_.endpoint()))->MemberList(&context, {}, &response);
  return status.error_code() == grpc::StatusCode::DEADLINE_EXCEEDED;
}

absl::Status Pipeline::OpenStream() {
  stream_ = std::make_unique<Rpc>();
  started_ = false;
  written_ = 0;  // Resend all pending commands; the session deduplicates them.
  const grpc::Status login = token_.Attach(rotation_.endpoint(), options_.silence, stream_->context());
  if (!login.ok()) {
    stream_.reset();
    return IsFinalLoginFailure(login) ? End(login) : FailOver(login);
  }
  if (silence_.is_raised() && endpoints_.size() > 1 && MemberHangs()) {
    stream_.reset();
    return FailOver({grpc::StatusCode::DEADLINE_EXCEEDED, std::string(kSilentMember)});
  }
  // Without a leader, the member would accept commands and never respond.
  RequireLeader(stream_->context());
  respond_by_ = steady_clock::now() + endpoints_.PrepareStream(rotation_.endpoint(), stream_->context(),
                                                               options_.silence, rotation_.patience());
  const std::shared_ptr<grpc::Channel>& channel = endpoints_.channel(rotation_.endpoint());
  stream_->Start(v1::Session::NewStub(channel)->PrepareAsyncPipeline(&stream_->context(), &queue_));
  return absl::OkStatus();
}

void Pipeline::WriteWhatWaits() {
  if (stream_ == nullptr || !started_ || stream_->broken() || stream_->writing()) return;
  if (written_ == unanswered_.size()) return;
  v1::PipelineRequest request;
  request.set_session(session_);
  request.set_first(first_ + written_ - before_session_);
  request.set_answered(first_ - 1 - before_session_);
  const std::size_t end = std::min(unanswered_.size(), written_ + kMessageCommands);
  for (std::size_t bytes = 0; written_ < end && bytes < kMessageBytes; ++written_) {
    *request.add_commands() = unanswered_[written_].command;
    bytes += unanswered_[written_].bytes;
  }
  stream_->Write(request);
}

void Pipeline::OnTag(StreamTag tag, bool ok) {
  stream_->OnTag(tag, ok);
  if (tag != StreamTag::kStarted || !ok) return;
  started_ = true;
  respond_by_ = steady_clock::now() + silence_.get();
  stream_->Read();
}

absl::Status Pipeline::OnResponse() {
  v1::PipelineResponse response;
  response.Swap(&stream_->incoming());
  stream_->Read();  // Even if broken: the status follows all earlier messages.
  silence_.Responded(last_answer_, paused_at_);
  RestartTimeouts();
  rotation_.Succeeded();
  token_.Accepted();
  endpoints_.Succeeded(rotation_.endpoint());
  if (response.first() != 0 && response.first() != first_ - before_session_) {
    ended_ = absl::DataLossError("the server repeated or skipped a response");
    return *ended_;
  }
  for (const v1::PipelineAnswer& result : response.answers()) {
    if (written_ == 0) {
      ended_ = absl::DataLossError("the server sent more responses than there were requests");
      return *ended_;
    }
    bytes_ -= unanswered_.front().bytes;
    unanswered_.pop_front();
    --written_;
    on_answer_(first_++, result);
  }
  return absl::OkStatus();
}

absl::Status Pipeline::OnStreamEnd() {
  const grpc::Status status = stream_->status();
  stream_.reset();
  // These two errors reject the first pending command, and no later one is applied without it.
  const bool session_lost = IsSessionLost(ToStatus(status, endpoints_.name(rotation_.endpoint())));
  if (!session_lost && !IsStaleToken(status.error_message()))
    in_doubt_below_ = std::max(in_doubt_below_, first_ + written_);
  // The session has expired, or was opened without a user before authentication was enabled.
  if (session_lost && first_ >= in_doubt_below_) return ReplaceSession();
  if (token_.MaybeRefresh(status.error_message())) return absl::OkStatus();
  const bool retry = ShouldResend(status) || token_.IsNewTokenRejected(status.error_message());
  return retry ? FailOver(status) : End(status);
}

absl::Status Pipeline::ReplaceSession() {
  // A running pipeline outlasts an outage within its patience, also if it needs a session then.
  CallOptions call = options_.call;
  call.timeout = std::max(call.timeout, options_.patience);
  call.dial_timeout = std::max(call.dial_timeout, options_.patience);
  const absl::StatusOr<std::int64_t> session = caller_.OpenSession(call);
  paused_at_ = steady_clock::now();
  if (!session.ok()) {
    ended_ = session.status();
    return *ended_;
  }
  session_ = *session;
  before_session_ = first_ - 1;
  return absl::OkStatus();
}

// An idle stream can break unnoticed, and a command that is written to it is in doubt. If the session has
// expired too, no member can tell whether the command took effect, and the pipeline would end. So a session
// that may be about to expire is replaced before the next command is written.
absl::Status Pipeline::ReplaceIdleSession() {
  // A session outlives its last request by three quarters of its TTL.
  if (steady_clock::now() - last_answer_ < Caller::kMinSessionTtl * 2 / 3) return absl::OkStatus();
  if (stream_ != nullptr) stream_->Close(queue_);
  stream_.reset();
  return ReplaceSession();
}

absl::Status Pipeline::End(const grpc::Status& status) {
  ended_ = ToStatus({.code = static_cast<absl::StatusCode>(status.error_code()),
                     .message = status.error_message(),
                     .endpoint = endpoints_.name(rotation_.endpoint()),
                     .outcome = unanswered_.empty() ? Outcome::kNotApplied : Outcome::kUnknown});
  return *ended_;
}

absl::Status Pipeline::FailOver(const grpc::Status& status) {
  last_trouble_ = status.ok() ? "the server ended the stream" : status.error_message();
  if (status.error_code() == grpc::StatusCode::CANCELLED) last_trouble_ = kSilentMember;  // By Step().
  ++resumptions_;
  endpoints_.Failed(rotation_.endpoint());
  rotation_.Failed(steady_clock::now());
  return absl::OkStatus();
}

}  // namespace cairn::kv::client
