#pragma once

#include <memory>
#include <utility>
#include <vector>

#include "kv/api/backend/backend.h"
#include "kv/api/server.h"
#include "kv/api/services/services.h"
#include "raft/base/status.h"

namespace cairn::kv::api {

// A backend with the RPCs of a member without features.
inline std::unique_ptr<Backend> CoreBackend(ApiOptions options, ApiDependencies dependencies) {
  auto backend = std::make_unique<Backend>(std::move(options), std::move(dependencies));
  AddCoreMethods(backend->methods);
  return backend;
}

// A server that owns such a backend.
struct CoreServer {
  static absl::StatusOr<std::unique_ptr<CoreServer>> Start(ApiOptions options, ApiDependencies dependencies) {
    auto server = std::make_unique<CoreServer>(CoreBackend(std::move(options), std::move(dependencies)));
    CAIRN_ASSIGN_OR_RETURN(server->api, ApiServer::Start(*server->backend));
    return server;
  }

  [[nodiscard]] std::vector<std::uint16_t> ports() const { return api->ports(); }
  [[nodiscard]] std::vector<std::uint16_t> probe_ports() const { return api->probe_ports(); }
  void Drain(std::chrono::steady_clock::time_point deadline) const { api->Drain(deadline); }
  void Shutdown() const { api->Shutdown(); }

  std::unique_ptr<Backend> backend;
  std::unique_ptr<ApiServer> api = nullptr;
};

}  // namespace cairn::kv::api
