#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "kv/api/admin/metric_families.h"
#include "kv/api/backend/backend.h"
#include "kv/api/port/http/http_server.h"
#include "kv/api/port/net/acceptor.h"

namespace cairn::kv::api {

// Serves /version, /health, /livez, /readyz (and their individual checks) and /metrics; other paths get
// 404. Runs on the HTTP server's thread, so that probes succeed while the gRPC pollers are busy.
class HttpRoutes {
 public:
  HttpRoutes(Backend& backend, HttpPort port) : backend_(backend), port_(port) {}

  // `post` moves Raft's callbacks to the server's thread. REQUIRES: called before the first Handle().
  void SetPost(HttpServer::Post post) { post_ = std::move(post); }

  void Handle(const HttpRequest& request, HttpServer::Respond respond);
  static HttpResponse NotFound();

 private:
  void Health(const HttpRequest& request, HttpServer::Respond respond);
  void Checks(const HttpRequest& request, std::vector<std::string> names, HttpServer::Respond respond);
  [[nodiscard]] static HttpResponse Version();
  [[nodiscard]] HttpResponse HealthResponse(const std::string& reason);
  [[nodiscard]] std::string ReadOneKey() const;  // Returns the error text; empty on success.
  [[nodiscard]] std::string RunCheck(const std::string& name) const;
  // Calls `next` on the server's thread with the error text, which is empty on success.
  void AfterReadBarrier(absl::AnyInvocable<void(std::string)> next);

  Backend& backend_;
  const HttpPort port_;
  HttpServer::Post post_;
};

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
