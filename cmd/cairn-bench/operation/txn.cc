#include "cmd/cairn-bench/operation/unary.h"
#include "kv/client/proto.h"

namespace cairn::bench {
namespace {

namespace pb = kv::client::pb;

// A transaction with one put. The comparison of --compare always holds, so both forms write the same.
class Txn final : public Unary<pb::KV, pb::TxnRequest, pb::TxnResponse, &pb::KV::Stub::AsyncTxn> {
 public:
  explicit Txn(const OperationEnv& env) : Unary(env), put_(*request().add_success()->mutable_request_put()) {
    if (!env.options.compare) return;
    compare_ = request().add_compare();
    compare_->set_target(pb::Compare::VERSION);
    compare_->set_result(pb::Compare::GREATER);
    compare_->set_version(-1);
  }

  bool found() const override { return response().succeeded(); }

 private:
  void Fill(pb::TxnRequest& /*request*/) override {
    const std::string_view key = workload().NextKey();
    const std::string_view value = workload().NextValue();
    put_.set_key(key.data(), key.size());
    put_.set_value(value.data(), value.size());
    if (compare_ != nullptr) compare_->set_key(key.data(), key.size());
  }

  pb::PutRequest& put_;             // Points into the request.
  pb::Compare* compare_ = nullptr;  // Likewise; null without --compare.
};

}  // namespace

std::unique_ptr<LoadOperation> MakeTxn(const OperationEnv& env) { return std::make_unique<Txn>(env); }

}  // namespace cairn::bench
