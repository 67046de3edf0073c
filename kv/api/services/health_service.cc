// grpc.health.v1 reports whether this process serves. Unlike /readyz, it ignores the quorum.
#include "health/health.pb.h"
#include "kv/api/protocol/errors.h"
#include "kv/api/rpc/unary_call.h"
#include "kv/api/services/services.h"

namespace cairn::kv::api {
namespace {

using grpc::health::v1::HealthCheckRequest;
using grpc::health::v1::HealthCheckResponse;

HealthCheckResponse::ServingStatus ServingStatusOf(const Backend& backend) {
  return backend.health().serving() ? HealthCheckResponse::SERVING : HealthCheckResponse::NOT_SERVING;
}

// Sends one status. It never changes while the stream is open: shutdown ends the stream.
class HealthWatch final : public StreamDriver {
 public:
  explicit HealthWatch(ServerCall& call) : call_(call) {}

  void Start() override { call_.Read(); }

  void OnRead(const Bytes& message) override {
    HealthCheckRequest request;
    if (!ParseMessage(message, request)) {
      return call_.Finish(MalformedRequest("HealthCheckRequest"));
    }
    HealthCheckResponse response;
    response.set_status(request.service().empty() ? ServingStatusOf(call_.backend())
                                                  : HealthCheckResponse::SERVICE_UNKNOWN);
    call_.Write(EncodeMessage(response));
  }

  // Only one message is read, so a half-close means that there was none.
  void OnHalfClosed() override { call_.Finish(RequestMissing()); }

 private:
  ServerCall& call_;
};

Task ServeHealthCheck(UnaryCall& call) {
  CAIRN_ASSIGN_OR_RETURN(const auto* request, call.Parse<HealthCheckRequest>());
  if (!request->service().empty()) return absl::NotFoundError("unknown service");
  HealthCheckResponse response;
  // Only here, since a watch would not report the recovery.
  response.set_status(call.backend().deps.degradation->is_degraded() ? HealthCheckResponse::NOT_SERVING
                                                                     : ServingStatusOf(call.backend()));
  return call.Respond(response);
}

}  // namespace

void AddHealthMethods(MethodTable& methods) {
  using enum AccessLevel;
  using enum Needs;
  methods.Add({.path = "/grpc.health.v1.Health/Check",
               .access = kNothing,
               .needs = kNone,
               .urgent = true,
               .allowed_on_learner = true,
               .allowed_in_quarantine = true,
               .unary = ServeHealthCheck});
  methods.Add({.path = "/grpc.health.v1.Health/Watch",
               .access = kNothing,
               .needs = kData,
               .type = RpcType::kServerStream,
               .urgent = true,
               .allowed_on_learner = true,
               .allowed_at_start = true,
               .stream = MakeStream<HealthWatch>});
}

}  // namespace cairn::kv::api
