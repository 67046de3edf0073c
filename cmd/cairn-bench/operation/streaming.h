#pragma once

#include <absl/synchronization/mutex.h>
#include <grpcpp/alarm.h>
#include <grpcpp/client_context.h>
#include <grpcpp/support/async_stream.h>

#include <memory>
#include <optional>

#include "cmd/cairn-bench/operation/kinds.h"
#include "cmd/cairn-bench/operation/operation.h"
#include "raft/base/assert.h"

namespace cairn::bench {

// An operation on a stream that stays open from one request to the next. Between requests nothing is under
// way on it. After an error, and when an answer takes longer than the timeout, the stream is closed, and the
// next request opens another; its latency has that in it, as it has for whoever depends on such a stream.
template <typename Service, typename Request, typename Response, auto kCall>
class Streaming : public Operation {
 public:
  explicit Streaming(const Place& place)
      : login_(place.login),
        queue_(place.queue),
        client_(place.client),
        timeout_(place.options.timeout),
        stub_(Service::NewStub(place.channel)) {}

  void Start() final {
    const absl::MutexLock lock(&mu_);
    status_ = grpc::Status::OK;
    expiry_.emplace();
    expiry_->Set(&queue_, Deadline(), TagOf(kExpired));
    expires_ = true;
    Prepare();
    if (stream_ != nullptr) return Ask();
    context_.emplace();
    AttachToken(login_, *context_);
    stream_ = (*stub_.*kCall)(&*context_, &queue_, TagOf(kOpened));
  }

  std::optional<Clock::time_point> OnEvent(int step, bool ok) final {
    const absl::MutexLock lock(&mu_);
    --pending_;
    if (step == kClosed) {
      stream_.reset();
      if (!failure_.ok()) status_ = failure_;
      if (status_.ok()) status_ = {grpc::StatusCode::UNAVAILABLE, "the server has ended the stream"};
      failure_ = grpc::Status::OK;
      broken_ = false;
      return Clock::now();
    }
    if (step == kExpired) {
      expires_ = false;
      if (ok && pending_ > 0) Fail({grpc::StatusCode::DEADLINE_EXCEEDED, "not answered within its timeout"});
    } else if (!ok) {
      broken_ = true;
    } else if (!broken_) {
      if (step == kOpened) {
        OnOpen();
      } else {
        OnStep(step);
      }
    }
    if (expires_ && pending_ == 1) expiry_->Cancel();  // Its event is the last.
    if (pending_ > 0) return std::nullopt;
    if (!broken_) return answered_;
    stream_->Finish(&status_, TagOf(kClosed));
    return std::nullopt;
  }

  const grpc::Status& status() const final { return status_; }

 protected:
  enum Step { kOpened, kClosed, kExpired, kWritten, kRead, kCalled, kSteps };

  // Chooses what the next request is about; the stream may not be open yet.
  virtual void Prepare() {}
  // The stream is new. Asks at once, unless something has to come first.
  virtual void OnOpen() { Ask(); }
  // Sends the request.
  virtual void Ask() = 0;
  // What Write(), Read() or a call of the operation's own has led to.
  virtual void OnStep(int step) = 0;

  // One of each at a time.
  void Write(const Request& request) { stream_->Write(request, TagOf(kWritten)); }
  void Read() { stream_->Read(&response_, TagOf(kRead)); }
  // What was asked for is there, though more events of the request may come.
  void Answered() { answered_ = Clock::now(); }
  // A call beside the stream has failed. What is under way on the stream would wait for ever.
  void Fail(const grpc::Status& status) {
    failure_ = status;
    broken_ = true;
    context_->TryCancel();
  }

  // For an event that will come: each is counted.
  void* TagOf(Step step) {
    ++pending_;
    events_[step] = {.client = client_, .step = step};
    return &events_[step];
  }

  // Of what is sent now.
  std::chrono::system_clock::time_point Deadline() const {
    return std::chrono::system_clock::now() + timeout_;
  }
  LoadLogin* login() const { return login_; }
  grpc::CompletionQueue& queue() { return queue_; }
  const Response& response() const { return response_; }

 private:
  LoadLogin* const login_;
  grpc::CompletionQueue& queue_;
  const std::size_t client_;
  const std::chrono::milliseconds timeout_;
  const std::unique_ptr<typename Service::Stub> stub_;
  // Of all that follows, and of what derived classes have. A request is several events: the first may come
  // while another thread is still in Start() and asks for the next.
  absl::Mutex mu_;
  Event events_[kSteps];
  int pending_ = 0;  // Events that will come.
  bool broken_ = false;
  grpc::Status failure_;  // Why we closed it; OK: we did not.
  grpc::Status status_;
  Clock::time_point answered_;
  std::optional<grpc::Alarm> expiry_;  // Of the last request.
  bool expires_ = false;               // Its event will come.
  Response response_;
  std::optional<grpc::ClientContext> context_;                                // Outlives the stream.
  std::unique_ptr<grpc::ClientAsyncReaderWriter<Request, Response>> stream_;  // Null: none is open.
};

}  // namespace cairn::bench
