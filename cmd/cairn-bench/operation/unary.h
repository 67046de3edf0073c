#pragma once

#include <grpcpp/client_context.h>
#include <grpcpp/support/async_unary_call.h>

#include <memory>
#include <optional>
#include <utility>

#include "cmd/cairn-bench/operation/kinds.h"
#include "cmd/cairn-bench/operation/operation.h"
#include "kv/client/response_check.h"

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

}  // namespace cairn::bench
