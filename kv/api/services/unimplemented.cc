#include "kv/api/services/unimplemented.h"

#include <string_view>

#include "kv/api/rpc/errors.h"
#include "kv/api/rpc/methods.h"

namespace cairn::kv::api {
namespace {

std::string_view Reason(const MethodInfo& method) {
  if (method.service == "etcdserverpb.Auth") return "users and roles come with a later version";
  return "it comes with a later version";
}

absl::Status Refusal(MethodIndex index) {
  const MethodInfo& method = Methods()[index];
  return NotImplemented(std::string(method.service) + "/" + std::string(method.name), Reason(method));
}

class UnimplementedStream final : public StreamDriver {
 public:
  explicit UnimplementedStream(GenericCall& call) : call_(call) {}
  void Start() override { call_.Finish(Refusal(call_.method())); }
  void OnRead(const grpc::ByteBuffer& /*message*/) override {}

 private:
  GenericCall& call_;
};

}  // namespace

void RefuseUnimplemented(UnaryCall& call) { call.Refuse(Refusal(call.method())); }

std::unique_ptr<StreamDriver> MakeUnimplementedStream(GenericCall& call) {
  return std::make_unique<UnimplementedStream>(call);
}

}  // namespace cairn::kv::api
