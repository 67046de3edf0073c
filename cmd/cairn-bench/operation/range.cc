#include "cmd/cairn-bench/operation/unary.h"
#include "kv/client/proto.h"

namespace cairn::bench {
namespace {

namespace pb = kv::client::pb;

// Reads an exact key range. With a limit instead, the server would also count all keys to the range end.
class Range final : public Unary<pb::KV, pb::RangeRequest, pb::RangeResponse, &pb::KV::Stub::AsyncRange> {
 public:
  explicit Range(const OperationEnv& env) : Unary(env), size_(env.options.range_size) {
    request().set_serializable(env.options.serializable);
  }

  bool found() const override { return response().kvs_size() == size_; }

 private:
  void Fill(pb::RangeRequest& request) override {
    const WorkloadRange range = workload().NextRange(size_);
    request.set_key(range.first);
    request.set_range_end(range.end);
  }

  const std::int64_t size_;
};

}  // namespace

std::unique_ptr<LoadOperation> MakeRange(const OperationEnv& env) { return std::make_unique<Range>(env); }

}  // namespace cairn::bench
