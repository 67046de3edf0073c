#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <memory>
#include <vector>

#include "kv/api/admin/http_routes.h"
#include "kv/api/backend/backend.h"
#include "kv/api/http/http_server.h"
#include "kv/api/net/acceptor.h"

namespace cairn::kv::api {

// Ports for those who look after this member and are nobody's clients: /metrics, /health, /livez and /readyz,
// and nothing else (etcd's --listen-metrics-urls). The paths are on the client port all the same.
class ProbePort {
 public:
  // Unavailable, with address and reason, if an address cannot be bound.
  static absl::StatusOr<std::unique_ptr<ProbePort>> Start(Backend& backend, Acceptor::Options options);

  [[nodiscard]] const std::vector<std::uint16_t>& ports() const { return acceptor_->ports(); }

 private:
  explicit ProbePort(Backend& backend);

  HttpRoutes routes_;
  HttpServer http_;
  std::unique_ptr<Acceptor> acceptor_;  // Ends first: it hands connections to the others.
};

}  // namespace cairn::kv::api
