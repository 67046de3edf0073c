#include <string>

#include "cmd/cairn-bench/load/audience.h"
#include "cmd/cairn-bench/operation/unary.h"
#include "kv/client/proto.h"

namespace cairn::bench {
namespace {

namespace pb = kv::client::pb;

class Put final : public Unary<pb::KV, pb::PutRequest, pb::PutResponse, &pb::KV::Stub::AsyncPut> {
 public:
  explicit Put(const Place& place) : Unary(place), watched_(place.options.watchers > 0) {
    if (place.options.session) OpenSession(place);
  }

  void CountFrom(Clock::time_point from) override { from_ = from; }

 private:
  // Runs before the load starts; the puts then keep the session alive.
  void OpenSession(const Place& place) {
    grpc::ClientContext context;
    AttachToken(place.login, context);
    context.set_deadline(std::chrono::system_clock::now() + place.options.timeout);
    kv::client::v1::OpenSessionRequest request;
    kv::client::v1::OpenSessionResponse opened;
    const auto stub = kv::client::v1::Session::NewStub(place.channel);
    // If this fails, every put fails and reports the reason.
    stub->Open(&context, request, &opened);
    session_ = opened.id();
  }

  void Stamp(grpc::ClientContext& context) override {
    if (!session_) return;
    context.AddMetadata("cairn-session", std::to_string(*session_));
    context.AddMetadata("cairn-sequence", std::to_string(++sequence_));
  }

  void Fill(pb::PutRequest& request) override {
    const std::string_view key = workload().NextKey();
    const std::string_view value = workload().NextValue();
    request.set_key(key.data(), key.size());
    request.set_value(value.data(), value.size());
    if (watched_) Audience::Stamp(*request.mutable_value(), from_);
  }

  const bool watched_;
  Clock::time_point from_;
  std::optional<std::int64_t> session_;
  std::uint64_t sequence_ = 0;
};

}  // namespace

std::unique_ptr<Operation> MakePut(const Place& place) {
  if (place.options.pipeline > 0) return MakePutPipeline(place);
  return std::make_unique<Put>(place);
}

}  // namespace cairn::bench
