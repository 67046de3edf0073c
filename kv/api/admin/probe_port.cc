#include "kv/api/admin/probe_port.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "raft/base/status.h"

namespace cairn::kv::api {
namespace {

constexpr std::size_t kMaxProbeConnections = 256;

bool IsProbePath(std::string_view path) {
  return path == "/metrics" || path == "/health" || path == "/livez" || path == "/readyz" ||
         path.starts_with("/livez/") || path.starts_with("/readyz/");
}

}  // namespace

ProbePort::ProbePort(Backend& backend)
    : routes_(backend, HttpPort::kMetrics),
      http_({.max_connections = std::min(backend.options.max_http_connections, kMaxProbeConnections)},
            [this](const HttpRequest& request, const HttpBody& /*body*/, HttpServer::Exchange exchange) {
              if (!IsProbePath(request.path)) return exchange.Respond(HttpRoutes::NotFound());
              routes_.Handle(request, [exchange = std::move(exchange)](HttpResponse response) {
                exchange.Respond(std::move(response));
              });
            }) {
  routes_.SetPost(http_.poster());
}

absl::StatusOr<std::unique_ptr<ProbePort>> ProbePort::Start(Backend& backend, Acceptor::Options options) {
  std::unique_ptr<ProbePort> port(new ProbePort(backend));
  CAIRN_ASSIGN_OR_RETURN(port->acceptor_, Acceptor::Bind(std::move(options)));
  port->acceptor_->Start([](const AcceptedConnection& /*connection*/) {},  // HTTP/2 is for the client port.
                         std::bind_front(&HttpServer::Add, &port->http_));
  return port;
}

}  // namespace cairn::kv::api
