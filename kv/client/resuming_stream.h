#pragma once

#include <absl/status/statusor.h>
#include <absl/synchronization/mutex.h>
#include <grpcpp/alarm.h>
#include <grpcpp/completion_queue.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "kv/client/bidi_stream.h"
#include "kv/client/endpoints.h"
#include "kv/client/failure.h"
#include "kv/client/login.h"
#include "kv/client/require_leader.h"
#include "kv/client/rotation.h"

namespace cairn::kv::client {

enum class StreamEvent : std::uint8_t {
  kNone,
  kTimeout,   // Nothing was ready.
  kOpened,    // A new stream accepts writes.
  kResponse,  // It is in response().
  kBroken,    // The stream has ended, and another one follows.
  kRejected,  // The same, but failure() is likely to recur on every member.
};

// A bidirectional stream that logs in, and moves to the next member when it breaks or its member is silent.
// Its owner says again on each new stream what it still needs. Only Wake() and failovers() are thread-safe.
template <typename Request, typename Response>
class ResumingStream {
  using Stream = BidiStream<Request, Response>;

 public:
  using Prepare = std::unique_ptr<typename Stream::Rpc> (*)(const std::shared_ptr<grpc::Channel>&,
                                                            grpc::ClientContext*, grpc::CompletionQueue*);

  // `endpoints` must outlive it. Without `first`, it begins at the endpoint that responded last.
  ResumingStream(Endpoints& endpoints, std::optional<std::size_t> first, Prepare prepare)
      : endpoints_(endpoints),
        prepare_(prepare),
        rotation_(endpoints.size(), first.value_or(endpoints.Order().front()), Now(),
                  reinterpret_cast<std::uintptr_t>(this)) {
    NoteFailure({grpc::StatusCode::UNAVAILABLE, "no response"});
  }
  ~ResumingStream() {
    Close();
    CloseQueue(wake_, queue_);
  }
  ResumingStream(const ResumingStream&) = delete;
  ResumingStream& operator=(const ResumingStream&) = delete;

  // Opens a stream if one is due, and waits for one event until `deadline`. A member has `silence` for the
  // login, which is not interrupted, and for accepting the stream. Fails only if the login does for good.
  absl::StatusOr<StreamEvent> Poll(SteadyTime deadline, std::chrono::milliseconds silence) {
    if (stream_ == nullptr && Now() >= rotation_.open_at()) {
      if (const grpc::Status login = Open(Bounded(silence)); !login.ok()) {
        FailOver(login);
        if (IsFinalLoginFailure(login)) return failure_;
        return StreamEvent::kBroken;
      }
    }
    // The hour keeps the conversion to system time from overflowing.
    const SteadyTime until = std::min(
        {deadline, stream_ == nullptr ? rotation_.open_at() : respond_by_, Now() + std::chrono::hours(1)});
    void* pointer = nullptr;
    bool ok = false;
    if (queue_.AsyncNext(&pointer, &ok, ToSystem(until)) == grpc::CompletionQueue::GOT_EVENT)
      return OnTag(ToTag(pointer), ok);
    // Checked only with an empty queue, so that a response still counts if this thread was late.
    if (stream_ != nullptr && Now() >= respond_by_) Abandon("the node stopped responding");
    return StreamEvent::kTimeout;
  }

  // Makes Poll() return. Any thread.
  void Wake() {
    const absl::MutexLock lock(&wake_mu_);
    if (!std::exchange(is_woken_, true))
      wake_.Set(&queue_, std::chrono::system_clock::now(), ToPointer(StreamTag::kWoken));
  }

  [[nodiscard]] bool is_writable() const {
    return state_ == State::kOpen && !stream_->broken() && !stream_->writing();
  }
  void Write(const Request& request) { stream_->Write(request); }  // REQUIRES: is_writable().
  // The member counts as silent unless it sends some message within `silence`.
  void Await(std::chrono::milliseconds silence) {
    if (state_ == State::kOpen) respond_by_ = std::min(respond_by_, Now() + Bounded(silence));
  }
  Response& response() { return response_; }

  // The member has done what was asked.
  void Succeeded() {
    endpoints_.Succeeded(rotation_.endpoint());
    rotation_.Succeeded();
    token_.Accepted();
  }
  // Ends the stream, and tries the next member. REQUIRES: there is a stream.
  void Abandon(const std::string& cause) {
    NoteFailure({grpc::StatusCode::UNAVAILABLE, cause});
    Cancel(State::kAbandoned);
  }
  // Ends the stream, and opens another at the same member. REQUIRES: there is a stream.
  void Reopen() { Cancel(State::kReopens); }
  // Ends the stream and waits for that. No Poll() may follow.
  void Close() {
    if (stream_ != nullptr) stream_->Close(queue_);
    stream_.reset();
    state_ = State::kNoStream;
  }

  [[nodiscard]] CallToken& token() { return token_; }
  [[nodiscard]] const std::string& endpoint() const { return endpoints_.name(rotation_.endpoint()); }
  [[nodiscard]] std::size_t endpoint_index() const { return rotation_.endpoint(); }
  // Why the last stream ended, or could not be opened, with its endpoint.
  [[nodiscard]] const absl::Status& failure() const { return failure_; }
  [[nodiscard]] std::int64_t failovers() const { return failovers_; }

 private:
  enum class State : std::uint8_t { kNoStream, kOpening, kOpen, kAbandoned, kReopens };

  static SteadyTime Now() { return std::chrono::steady_clock::now(); }

  grpc::Status Open(std::chrono::milliseconds silence) {
    auto stream = std::make_unique<Stream>();
    grpc::ClientContext& context = stream->context();
    const std::size_t endpoint = rotation_.endpoint();
    if (grpc::Status login = token_.Attach(endpoint, silence, context); !login.ok()) return login;
    RequireLeader(context);  // A member without a leader then ends the stream.
    respond_by_ = Now() + endpoints_.PrepareStream(endpoint, context, silence, rotation_.patience());
    stream->Start(prepare_(endpoints_.channel(endpoint), &context, &queue_));
    stream_ = std::move(stream);
    state_ = State::kOpening;
    return grpc::Status::OK;
  }

  StreamEvent OnTag(StreamTag tag, bool ok) {
    if (tag == StreamTag::kWoken) {
      const absl::MutexLock lock(&wake_mu_);
      is_woken_ = false;
      return StreamEvent::kNone;
    }
    stream_->OnTag(tag, ok);
    if (stream_->ended()) return OnEnded();
    if (!ok || (tag != StreamTag::kStarted && tag != StreamTag::kRead)) return StreamEvent::kNone;
    response_.Swap(&stream_->incoming());
    stream_->Read();  // Even if broken: the status follows all earlier messages.
    if (state_ == State::kAbandoned || state_ == State::kReopens) return StreamEvent::kNone;
    respond_by_ = SteadyTime::max();
    return std::exchange(state_, State::kOpen) == State::kOpening ? StreamEvent::kOpened
                                                                  : StreamEvent::kResponse;
  }

  StreamEvent OnEnded() {
    const grpc::Status status = std::exchange(stream_, nullptr)->status();
    const State state = std::exchange(state_, State::kNoStream);
    if (state == State::kAbandoned) FailOver(std::nullopt);
    if (state == State::kAbandoned || state == State::kReopens) return StreamEvent::kBroken;
    const ServerError error = ErrorOf(status);
    if (token_.MaybeRefresh(error)) {
      NoteFailure(status);
      return StreamEvent::kBroken;
    }
    FailOver(status.ok() ? grpc::Status(grpc::StatusCode::UNAVAILABLE, "the server ended the stream")
                         : status);
    return IsWorthResuming(status) || token_.IsNewTokenRejected(error) ? StreamEvent::kBroken
                                                                       : StreamEvent::kRejected;
  }

  void Cancel(State state) {
    state_ = state;
    respond_by_ = SteadyTime::max();
    stream_->Cancel();
  }

  void NoteFailure(const grpc::Status& status) { failure_ = ToStatus(status, endpoint()); }

  void FailOver(const std::optional<grpc::Status>& cause) {
    if (cause) NoteFailure(*cause);
    ++failovers_;
    endpoints_.Failed(rotation_.endpoint());
    rotation_.Failed(Now());
  }

  Endpoints& endpoints_;
  const Prepare prepare_;
  Rotation rotation_;
  CallToken token_{endpoints_.login()};
  grpc::CompletionQueue queue_;
  grpc::Alarm wake_;
  absl::Mutex wake_mu_;
  bool is_woken_ ABSL_GUARDED_BY(wake_mu_) = false;  // The alarm is set.
  std::unique_ptr<Stream> stream_;  // At rotation_.endpoint(). Invariant: null exactly in State::kNoStream.
  State state_ = State::kNoStream;
  SteadyTime respond_by_;
  Response response_;
  absl::Status failure_;
  std::atomic<std::int64_t> failovers_ = 0;
};

}  // namespace cairn::kv::client
