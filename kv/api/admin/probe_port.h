#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <memory>
#include <vector>

#include "kv/api/admin/http_routes.h"
#include "kv/api/backend/backend.h"
#include "kv/api/port/http/http_server.h"
#include "kv/api/port/net/acceptor.h"

namespace cairn::kv::api {

// The monitoring listeners of --listen-metrics-urls. They serve only /metrics, /health, /livez and /readyz,
// which the client port serves too.
class ProbePort {
 public:
  // Unavailable, with address and reason, if an address cannot be bound.
  static absl::StatusOr<std::unique_ptr<ProbePort>> Start(Backend& backend, Acceptor::Options options);

  [[nodiscard]] const std::vector<std::uint16_t>& ports() const { return acceptor_->ports(); }

 private:
  explicit ProbePort(Backend& backend);

  HttpRoutes routes_;
  HttpServer http_;
  std::unique_ptr<Acceptor> acceptor_;  // Destroyed first, since it passes connections to http_.
};

}  // namespace cairn::kv::api
