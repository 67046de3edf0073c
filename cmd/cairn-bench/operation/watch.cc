#include <fmt/format.h>

#include "cmd/cairn-bench/operation/rpc_operation.h"
#include "kv/client/proto.h"

namespace cairn::bench {
namespace {

namespace pb = kv::client::pb;

// Each client watches one key of its own, which only it writes.
class Watch final
    : public Streaming<pb::Watch, pb::WatchRequest, pb::WatchResponse, &pb::Watch::Stub::AsyncWatch> {
 public:
  explicit Watch(const OperationEnv& env)
      : Streaming(env), workload_(env.workload), kv_(pb::KV::NewStub(env.channel)) {
    put_.set_key(fmt::format("watched/{:016x}/{}/{}", env.options.seed, env.thread, env.client));
    create_.mutable_create_request()->set_key(put_.key());
  }

 private:
  void Prepare() override {
    const std::string_view value = workload_.NextValue();
    put_.set_value(value.data(), value.size());
  }

  void OnOpen() override {
    Write(create_);
    Read();
  }

  void SendRequest() override {
    context_.emplace();
    AttachToken(login(), *context_);
    context_->set_deadline(Deadline());
    call_ = kv_->AsyncPut(&*context_, put_, &queue());
    call_->Finish(&put_response_, &put_status_, TagOf(kCalled));
    Read();
  }

  void OnStep(int step) override {
    if (step == kCalled && !put_status_.ok()) return Fail(put_status_);
    if (step != kRead) return;
    if (response().canceled()) {
      const std::string& reason = response().cancel_reason();
      return Fail(
          {grpc::StatusCode::CANCELLED, reason.empty() ? "the server has cancelled the watch" : reason});
    }
    if (response().created()) return SendRequest();
    if (response().events().empty()) return Read();  // A progress notification.
    RecordResponseTime();
  }

  WorkloadGenerator& workload_;
  const std::unique_ptr<pb::KV::Stub> kv_;
  pb::WatchRequest create_;
  pb::PutRequest put_;
  pb::PutResponse put_response_;
  grpc::Status put_status_;
  std::optional<grpc::ClientContext> context_;
  std::unique_ptr<grpc::ClientAsyncResponseReader<pb::PutResponse>> call_;
};

}  // namespace

std::unique_ptr<LoadOperation> MakeWatch(const OperationEnv& env) { return std::make_unique<Watch>(env); }

}  // namespace cairn::bench
