#include "cmd/cairn-bench/operation/unary.h"
#include "kv/client/proto.h"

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

}  // namespace cairn::bench
