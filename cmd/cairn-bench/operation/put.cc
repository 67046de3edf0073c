#include <string>

#include "cmd/cairn-bench/load/watcher_group.h"
#include "cmd/cairn-bench/operation/unary.h"
#include "kv/client/proto.h"

namespace cairn::bench {
namespace {

namespace pb = kv::client::pb;

class Put final : public Unary<pb::KV, pb::PutRequest, pb::PutResponse, &pb::KV::Stub::AsyncPut> {
 public:
  explicit Put(const OperationEnv& env) : Unary(env), watched_(env.options.watchers > 0) {
    if (env.options.session) OpenSession(env);
  }

  void SetStartTime(Clock::time_point from) override { from_ = from; }

 private:
  // Runs before the load starts; the puts then keep the session alive.
  void OpenSession(const OperationEnv& env) {
    grpc::ClientContext context;
    AttachToken(env.login, context);
    context.set_deadline(std::chrono::system_clock::now() + env.options.timeout);
    kv::client::v1::OpenSessionRequest request;
    kv::client::v1::OpenSessionResponse opened;
    const auto stub = kv::client::v1::Session::NewStub(env.channel);
    // If this fails, every put fails and reports the reason.
    stub->Open(&context, request, &opened);
    session_ = opened.id();
  }

  void AddMetadata(grpc::ClientContext& context) override {
    if (!session_) return;
    context.AddMetadata("cairn-session", std::to_string(*session_));
    context.AddMetadata("cairn-sequence", std::to_string(++sequence_));
  }

  void Fill(pb::PutRequest& request) override {
    const std::string_view key = workload().NextKey();
    const std::string_view value = workload().NextValue();
    request.set_key(key.data(), key.size());
    request.set_value(value.data(), value.size());
    if (watched_) WatcherGroup::Stamp(*request.mutable_value(), from_);
  }

  const bool watched_;
  Clock::time_point from_;
  std::optional<std::int64_t> session_;
  std::uint64_t sequence_ = 0;
};

}  // namespace

std::unique_ptr<LoadOperation> MakePut(const OperationEnv& env) {
  if (env.options.pipeline > 0) return MakePutPipeline(env);
  return std::make_unique<Put>(env);
}

}  // namespace cairn::bench
