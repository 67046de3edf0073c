#include "cmd/cairn-bench/operation/rpc_operation.h"
#include "kv/client/proto.h"

namespace cairn::bench {
namespace {

using kv::client::v1::OpenSessionResponse;
using kv::client::v1::PipelineRequest;
using kv::client::v1::PipelineResponse;
using SessionService = kv::client::v1::Session;

// Sends a batch of puts per message. Each put counts as an operation with the batch's latency.
class PutPipeline final : public Streaming<SessionService, PipelineRequest, PipelineResponse,
                                           &SessionService::Stub::AsyncPipeline> {
 public:
  explicit PutPipeline(const OperationEnv& env)
      : Streaming(env),
        workload_(env.workload),
        batch_(env.options.pipeline),
        stub_(SessionService::NewStub(env.channel)) {}

  std::int64_t count() const override { return batch_; }

 private:
  void Prepare() override {
    request_.clear_commands();
    for (std::int64_t i = 0; i < batch_; ++i) {
      auto& put = *request_.add_commands()->mutable_request_put();
      const std::string_view key = workload_.NextKey();
      put.set_key(key.data(), key.size());
      const std::string_view value = workload_.NextValue();
      put.set_value(value.data(), value.size());
    }
  }

  // Each stream opens a new session, because the old one's sequence number is unknown after an error.
  void OnOpen() override {
    context_.emplace();
    AttachToken(login(), *context_);
    context_->set_deadline(Deadline());
    call_ = stub_->AsyncOpen(&*context_, {}, &queue());
    call_->Finish(&opened_, &open_status_, TagOf(kCalled));
  }

  void SendRequest() override {
    received_ = 0;
    request_.set_first(next_);
    request_.set_answered(next_ - 1);
    next_ += static_cast<std::uint64_t>(batch_);
    Write(request_);
    Read();
  }

  void OnStep(int step) override {
    if (step == kCalled) {
      if (!open_status_.ok()) return Fail(open_status_);
      request_.set_session(opened_.id());
      next_ = 1;
      return SendRequest();
    }
    if (step != kRead) return;
    received_ += response().answers_size();
    for (const auto& result : response().answers()) {
      if (result.code() != 0) {
        return Fail({static_cast<grpc::StatusCode>(result.code()), result.message()});
      }
    }
    if (received_ < batch_) return Read();
    RecordResponseTime();
  }

  WorkloadGenerator& workload_;
  const std::int64_t batch_;
  const std::unique_ptr<SessionService::Stub> stub_;
  OpenSessionResponse opened_;
  grpc::Status open_status_;
  std::optional<grpc::ClientContext> context_;
  std::unique_ptr<grpc::ClientAsyncResponseReader<OpenSessionResponse>> call_;
  PipelineRequest request_;
  std::uint64_t next_ = 1;     // Number of the next command.
  std::int64_t received_ = 0;  // Responses received for the current batch.
};

}  // namespace

std::unique_ptr<LoadOperation> MakePutPipeline(const OperationEnv& env) {
  return std::make_unique<PutPipeline>(env);
}

}  // namespace cairn::bench
