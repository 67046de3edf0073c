#include "cmd/cairn-bench/operation/unary.h"
#include "kv/client/proto.h"

namespace cairn::bench {
namespace {

namespace pb = kv::client::pb;

class Get final : public Unary<pb::KV, pb::RangeRequest, pb::RangeResponse, &pb::KV::Stub::AsyncRange> {
 public:
  explicit Get(const OperationEnv& env) : Unary(env) { request().set_serializable(env.options.serializable); }

  bool found() const override { return response().kvs_size() == 1; }

 private:
  void Fill(pb::RangeRequest& request) override {
    const std::string_view key = workload().NextKey();
    request.set_key(key.data(), key.size());
  }
};

}  // namespace

std::unique_ptr<LoadOperation> MakeGet(const OperationEnv& env) { return std::make_unique<Get>(env); }

}  // namespace cairn::bench
