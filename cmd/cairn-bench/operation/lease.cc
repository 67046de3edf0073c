#include "cmd/cairn-bench/operation/rpc_operation.h"
#include "kv/client/proto.h"
#include "kv/client/response_check.h"

namespace cairn::bench {
namespace {

namespace pb = kv::client::pb;

class Grant final : public Unary<pb::Lease, pb::LeaseGrantRequest, pb::LeaseGrantResponse,
                                 &pb::Lease::Stub::AsyncLeaseGrant> {
 public:
  explicit Grant(const OperationEnv& env) : Unary(env) { request().set_ttl(env.options.lease_ttl.count()); }

 private:
  void Fill(pb::LeaseGrantRequest& /*request*/) override {}  // The server chooses the id.
};

}  // namespace

std::unique_ptr<LoadOperation> MakeGrant(const OperationEnv& env) { return std::make_unique<Grant>(env); }

namespace {

class KeepAlive final : public Streaming<pb::Lease, pb::LeaseKeepAliveRequest, pb::LeaseKeepAliveResponse,
                                         &pb::Lease::Stub::AsyncLeaseKeepAlive> {
 public:
  explicit KeepAlive(const OperationEnv& env) : Streaming(env), stub_(pb::Lease::NewStub(env.channel)) {
    grant_.set_ttl(env.options.lease_ttl.count());
  }

  bool found() const override { return response().ttl() > 0; }

 private:
  // Each stream grants a new lease, because the previous one may have expired.
  void OnOpen() override {
    context_.emplace();
    AttachToken(login(), *context_);
    context_->set_deadline(Deadline());
    granted_.Clear();
    call_ = stub_->AsyncLeaseGrant(&*context_, grant_, &queue());
    call_->Finish(&granted_, &grant_status_, TagOf(kCalled));
  }

  void SendRequest() override {
    Write(request_);
    Read();
  }

  void OnStep(int step) override {
    if (step == kRead && response().id() != request_.id())
      return Fail({grpc::StatusCode::UNAVAILABLE, "the response is not for this lease"});
    if (step == kRead) RecordResponseTime();
    if (step != kCalled) return;
    grant_status_ = kv::client::RejectEmpty(grant_status_, granted_);
    if (!grant_status_.ok()) return Fail(grant_status_);
    request_.set_id(granted_.id());
    SendRequest();
  }

  const std::unique_ptr<pb::Lease::Stub> stub_;
  pb::LeaseGrantRequest grant_;
  pb::LeaseGrantResponse granted_;
  grpc::Status grant_status_;
  std::optional<grpc::ClientContext> context_;
  std::unique_ptr<grpc::ClientAsyncResponseReader<pb::LeaseGrantResponse>> call_;
  pb::LeaseKeepAliveRequest request_;
};

}  // namespace

std::unique_ptr<LoadOperation> MakeKeepAlive(const OperationEnv& env) {
  return std::make_unique<KeepAlive>(env);
}

}  // namespace cairn::bench
