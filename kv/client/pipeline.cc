#include "kv/client/pipeline.h"

#include <algorithm>
#include <string>
#include <utility>

#include "kv/client/resuming_stream.h"
#include "kv/client/write_session.h"
#include "raft/base/status.h"

namespace cairn::kv::client {
namespace {

using std::chrono::steady_clock;

// Every server accepts messages of these sizes.
constexpr std::size_t kMessageBytes = std::size_t{256} << 10;
constexpr std::size_t kMessageCommands = 4096;
// Behind commands in flight, fewer than this wait for the next response.
constexpr std::size_t kBatch = 128;
// A session outlives its last request by three quarters of its TTL.
constexpr std::chrono::milliseconds kRenewalInterval = kMinSessionTtl / 3;
constexpr std::chrono::milliseconds kRenewalRetryPause{1000};

}  // namespace

absl::StatusOr<std::unique_ptr<Pipeline>> Pipeline::Open(Client& client, OnAnswer on_response,
                                                         const PipelineOptions& options) {
  absl::StatusOr<std::int64_t> session = client.caller().OpenSession(options.call);
  if (!session.ok()) return session.status();
  return std::unique_ptr<Pipeline>(new Pipeline(client.caller(), *session, std::move(on_response), options));
}

Pipeline::Pipeline(Caller& caller, std::int64_t session, OnAnswer on_response, const PipelineOptions& options)
    : caller_(caller),
      on_answer_(std::move(on_response)),
      options_(options),
      stream_(std::make_unique<ResumingStream<v1::PipelineRequest, v1::PipelineResponse>>(
          caller.endpoints(), std::nullopt,
          [](const auto& channel, auto* context, auto* queue) {
            return v1::Session::NewStub(channel)->PrepareAsyncPipeline(context, queue);
          })),
      session_(session),
      renew_at_(steady_clock::now() + kRenewalInterval),
      trouble_(stream_->failure()),
      thread_([this] {
        std::unique_lock lock(mu_);
        while (!ended_) {
          if (const absl::Status status = Step(lock); !status.ok() && !ended_) ended_ = status;
        }
        lock.unlock();
        progress_.notify_one();
        stream_->Close();
      }) {}

Pipeline::~Pipeline() {
  {
    const std::lock_guard lock(mu_);
    ended_ = absl::CancelledError("the pipeline was destroyed");
  }
  stream_->Wake();
  thread_.join();
}

// --- The caller's thread ---

std::int64_t Pipeline::resumptions() const { return stream_->failovers(); }

absl::Status Pipeline::Send(pb::RequestOp command) {
  const std::size_t bytes = command.ByteSizeLong();
  std::unique_lock lock(mu_);
  if (!ended_) {
    unanswered_.push_back({.command = std::move(command), .bytes = bytes});
    bytes_ += bytes;
  }
  return AwaitAnswers(lock, [](const Pipeline& self) { return !self.IsFull(); });
}

absl::Status Pipeline::Flush() {
  std::unique_lock lock(mu_);
  return AwaitAnswers(lock, [](const Pipeline& self) { return self.unanswered_.empty(); });
}

absl::Status Pipeline::Poll() {
  std::unique_lock lock(mu_);
  return AwaitAnswers(lock, [](const Pipeline& /*self*/) { return true; });
}

// Only the caller's waits count against the patience, so an outage passes unnoticed while it has nothing to
// send.
absl::Status Pipeline::AwaitAnswers(std::unique_lock<std::mutex>& lock, bool (*is_done)(const Pipeline&)) {
  while (true) {
    caller_waits_ = !is_done(*this);
    if (ShouldWrite()) stream_->Wake();
    if (!responses_.empty()) {
      const std::vector<v1::PipelineResponse> responses = std::exchange(responses_, {});
      lock.unlock();
      for (const v1::PipelineResponse& response : responses) {
        for (const v1::PipelineAnswer& answer : response.answers()) on_answer_(++delivered_, answer);
      }
      lock.lock();
    } else if (ended_ || !caller_waits_) {
      return ended_.value_or(absl::OkStatus());
    } else if (!progress_.wait_for(lock, Bounded(options_.patience),
                                   [this] { return ended_ || !responses_.empty(); })) {
      ended_ = ToStatus({.code = absl::StatusCode::kUnavailable,
                         .message = std::string(MessageOf(trouble_)),
                         .endpoint = EndpointOf(trouble_),
                         .advice = "the last commands may or may not have taken effect",
                         .outcome = Outcome::kUnknown});
      stream_->Wake();
    }
  }
}

// A small window must not wait until it is full, or the caller and the server would take turns.
bool Pipeline::ShouldWrite() const {
  const std::size_t unwritten = unanswered_.size() - written_;
  return unwritten > 0 &&
         (written_ == 0 || caller_waits_ || unwritten >= std::min(kBatch, options_.window / 4));
}

// --- The pipeline's thread ---

absl::Status Pipeline::Step(std::unique_lock<std::mutex>& lock) {
  const SteadyTime renew_at = unanswered_.empty() ? renew_at_ : SteadyTime::max();
  if (!session_ || steady_clock::now() >= renew_at) return MaintainSession(lock);
  if (stream_->is_writable() && ShouldWrite()) WriteCommands();
  if (written_ > 0) stream_->Await(options_.silence);
  lock.unlock();
  const absl::StatusOr<StreamEvent> event = stream_->Poll(renew_at, options_.silence);
  lock.lock();
  if (!event.ok()) return EndingWith(event.status());
  if (*event == StreamEvent::kResponse) return OnResponse(stream_->response());
  if (*event == StreamEvent::kBroken || *event == StreamEvent::kRejected) return OnStreamEnd(*event);
  if (*event == StreamEvent::kOpened) {
    // In a message of its own, since a large one could take longer than the silence to arrive.
    v1::PipelineRequest request = NextRequest();
    request.set_heartbeat_ms(
        static_cast<std::uint32_t>(std::min<std::int64_t>(options_.silence.count() / 4 + 1, UINT32_MAX)));
    stream_->Write(request);
  }
  return absl::OkStatus();
}

// A command that is written to a broken stream is in doubt, and only its session can settle that. So an idle
// session is renewed. One that is lost all the same is replaced.
absl::Status Pipeline::MaintainSession(std::unique_lock<std::mutex>& lock) {
  const std::optional<std::int64_t> session = session_;
  lock.unlock();
  absl::StatusOr<std::int64_t> result = session ? *session : caller_.OpenSession(options_.call);
  if (session) {
    v1::KeepSessionRequest request;
    request.set_id(*session);
    const auto kept =
        caller_.Call(CallKind::kRead, options_.call, std::nullopt, request, &v1::Session::Stub::KeepAlive);
    if (!kept.ok()) result = kept.status();
  }
  lock.lock();
  renew_at_ = steady_clock::now() + (result.ok() ? kRenewalInterval : kRenewalRetryPause);
  if (result.ok()) {
    if (!session) before_session_ = first_ - 1;
    session_ = *result;
    return absl::OkStatus();
  }
  trouble_ = result.status();
  if (IsSessionLost(trouble_)) session_.reset();
  const grpc::Status cause(static_cast<grpc::StatusCode>(trouble_.code()), std::string(MessageOf(trouble_)));
  return session || Judge(CallKind::kRead, {.status = cause}) != Verdict::kGiveUp ? absl::OkStatus()
                                                                                  : trouble_;
}

v1::PipelineRequest Pipeline::NextRequest() const {
  v1::PipelineRequest request;
  request.set_session(session_.value_or(0));
  request.set_first(first_ + written_ - before_session_);
  request.set_answered(first_ - 1 - before_session_);
  return request;
}

void Pipeline::WriteCommands() {
  v1::PipelineRequest request = NextRequest();
  const std::size_t end = std::min(unanswered_.size(), written_ + kMessageCommands);
  for (std::size_t bytes = 0; written_ < end && bytes < kMessageBytes; ++written_) {
    *request.add_commands() = unanswered_[written_].command;
    bytes += unanswered_[written_].bytes;
  }
  stream_->Write(request);
}

absl::Status Pipeline::OnResponse(v1::PipelineResponse& response) {
  const auto count = static_cast<std::size_t>(response.answers_size());
  if (count == 0) return absl::OkStatus();  // A heartbeat.
  if (response.first() != first_ - before_session_)
    return absl::DataLossError("the server repeated or skipped a response");
  if (count > written_) return absl::DataLossError("the server sent more responses than there were requests");
  stream_->Succeeded();
  renew_at_ = steady_clock::now() + kRenewalInterval;
  for (std::size_t i = 0; i < count; ++i) {
    bytes_ -= unanswered_.front().bytes;
    unanswered_.pop_front();
  }
  written_ -= count;
  first_ += count;
  responses_.push_back(std::move(response));
  progress_.notify_one();
  return absl::OkStatus();
}

// All pending commands are sent again on the next stream, and the session deduplicates them.
absl::Status Pipeline::OnStreamEnd(StreamEvent event) {
  trouble_ = stream_->failure();
  const std::size_t written = std::exchange(written_, 0);
  // These two errors reject the first pending command, and no later one is applied without it.
  const bool session_lost = IsSessionLost(trouble_);
  if (!session_lost && !IsStaleToken(ErrorOf(trouble_)))
    in_doubt_below_ = std::max(in_doubt_below_, first_ + written);
  // The session has expired, or was opened without a user before authentication was enabled.
  if (session_lost && first_ >= in_doubt_below_) {
    session_.reset();
    return absl::OkStatus();
  }
  return event == StreamEvent::kRejected ? EndingWith(trouble_) : absl::OkStatus();
}

absl::Status Pipeline::EndingWith(const absl::Status& cause) const {
  return ToStatus({.code = cause.code(),
                   .message = std::string(MessageOf(cause)),
                   .endpoint = EndpointOf(cause),
                   .outcome = unanswered_.empty() ? Outcome::kNotApplied : Outcome::kUnknown});
}

}  // namespace cairn::kv::client
