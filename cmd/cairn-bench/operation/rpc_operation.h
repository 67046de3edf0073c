#pragma once

#include <absl/synchronization/mutex.h>
#include <grpcpp/alarm.h>
#include <grpcpp/client_context.h>
#include <grpcpp/support/async_stream.h>
#include <grpcpp/support/async_unary_call.h>

#include <memory>
#include <optional>
#include <utility>

#include "cmd/cairn-bench/operation/kinds.h"
#include "cmd/cairn-bench/operation/operation.h"
#include "kv/client/response_check.h"
#include "raft/base/assert.h"

namespace cairn::bench {

// An operation that is one unary call. `kCall` is the stub's method, such as &pb::KV::Stub::AsyncPut. The
// request message is reused; gRPC requires a new context per call.
template <typename Service, typename Request, typename Response, auto kCall>
class Unary : public LoadOperation {
 public:
  explicit Unary(const OperationEnv& env)
      : login_(env.login),
        workload_(env.workload),
        timeout_(env.options.timeout),
        queue_(env.queue),
        stub_(Service::NewStub(env.channel)),
        done_{.client = env.client} {}

  void Start() final {
    Fill(request_);
    response_.Clear();  // gRPC leaves it as it is if no message arrives.
    context_.emplace();
    AttachToken(login_, *context_);
    context_->set_deadline(std::chrono::system_clock::now() + timeout_);
    AddMetadata(*context_);
    call_ = (*stub_.*kCall)(&*context_, request_, &queue_);
    call_->Finish(&response_, &status_, &done_);
  }
  std::optional<Clock::time_point> OnEvent(int /*step*/, bool /*ok*/) final {
    status_ = kv::client::RejectEmpty(std::move(status_), response_);
    return Clock::now();
  }
  const grpc::Status& status() const final { return status_; }

 protected:
  // Sets the fields that change between requests.
  virtual void Fill(Request& request) = 0;

  virtual void AddMetadata(grpc::ClientContext& /*context*/) {}

  WorkloadGenerator& workload() { return workload_; }
  Request& request() { return request_; }  // For the fields that never change.
  const Response& response() const { return response_; }

 private:
  LoadLogin* const login_;
  WorkloadGenerator& workload_;
  const std::chrono::milliseconds timeout_;
  grpc::CompletionQueue& queue_;
  const std::unique_ptr<typename Service::Stub> stub_;
  OperationTag done_;
  Request request_;
  Response response_;
  grpc::Status status_;
  std::optional<grpc::ClientContext> context_;  // Outlives call_, which lives in its arena.
  std::unique_ptr<grpc::ClientAsyncResponseReader<Response>> call_;
};

// An operation on a stream that stays open, and idle, between requests. An error or a timeout closes the
// stream. The next request reopens it, which counts in its latency as it would for a real client.
template <typename Service, typename Request, typename Response, auto kCall>
class Streaming : public LoadOperation {
 public:
  explicit Streaming(const OperationEnv& env)
      : login_(env.login),
        queue_(env.queue),
        client_(env.client),
        timeout_(env.options.timeout),
        stub_(Service::NewStub(env.channel)) {}

  void Start() final {
    const absl::MutexLock lock(&mu_);
    status_ = grpc::Status::OK;
    expiry_.emplace();
    expiry_->Set(&queue_, Deadline(), TagOf(kExpired));
    expires_ = true;
    Prepare();
    if (stream_ != nullptr) return SendRequest();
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
    if (!broken_) return response_time_;
    stream_->Finish(&status_, TagOf(kClosed));
    return std::nullopt;
  }

  const grpc::Status& status() const final { return status_; }

 protected:
  enum Step { kOpened, kClosed, kExpired, kWritten, kRead, kCalled, kSteps };

  // Builds the next request; the stream may not be open yet.
  virtual void Prepare() {}
  // Called when a new stream is open. Override it for setup that precedes the request.
  virtual void OnOpen() { SendRequest(); }
  virtual void SendRequest() = 0;
  // Handles the completion of Write(), Read() or a unary call of the subclass.
  virtual void OnStep(int step) = 0;

  // At most one write and one read may be pending.
  void Write(const Request& request) { stream_->Write(request, TagOf(kWritten)); }
  void Read() { stream_->Read(&response_, TagOf(kRead)); }
  // Records the response time; more events of the request may follow.
  void RecordResponseTime() { response_time_ = Clock::now(); }
  // Fails the request, and cancels the stream so that its pending operations complete.
  void Fail(const grpc::Status& status) {
    failure_ = status;
    broken_ = true;
    context_->TryCancel();
  }

  // Returns a completion tag and counts it as pending.
  void* TagOf(Step step) {
    ++pending_;
    events_[step] = {.client = client_, .step = step};
    return &events_[step];
  }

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
  // Guards the fields below and those of subclasses: a request's first event may arrive while another thread
  // is still in Start().
  absl::Mutex mu_;
  OperationTag events_[kSteps];
  int pending_ = 0;  // Outstanding completions.
  bool broken_ = false;
  grpc::Status failure_;  // Set by Fail().
  grpc::Status status_;
  Clock::time_point response_time_;
  std::optional<grpc::Alarm> expiry_;  // Timeout of the current request.
  bool expires_ = false;               // The alarm's completion is pending.
  Response response_;
  std::optional<grpc::ClientContext> context_;                                // Outlives the stream.
  std::unique_ptr<grpc::ClientAsyncReaderWriter<Request, Response>> stream_;  // Null: none is open.
};

}  // namespace cairn::bench
