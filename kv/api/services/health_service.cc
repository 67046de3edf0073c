#include "kv/api/services/health_service.h"

#include "health/health.pb.h"
#include "kv/api/protocol/errors.h"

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

}  // namespace

Task ServeHealthCheck(UnaryCall& call) {
  CAIRN_ASSIGN_OR_RETURN(const auto* request, call.Parse<HealthCheckRequest>());
  if (!request->service().empty()) return absl::NotFoundError("unknown service");
  HealthCheckResponse response;
  // Only here, since a watch would not report the recovery.
  response.set_status(call.backend().deps.degradation->is_degraded() ? HealthCheckResponse::NOT_SERVING
                                                                     : ServingStatusOf(call.backend()));
  return call.Respond(response);
}

std::unique_ptr<StreamDriver> MakeHealthWatch(ServerCall& call) {
  return std::make_unique<HealthWatch>(call);
}

}  // namespace cairn::kv::api
