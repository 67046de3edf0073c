#include "kv/api/server.h"

#include <sys/resource.h>

#include <algorithm>
#include <limits>
#include <utility>

#include "kv/api/admin/http_routes.h"
#include "kv/api/admin/probe_port.h"
#include "kv/api/admin/profile_routes.h"
#include "kv/api/backend/backend.h"
#include "kv/api/gateway/gateway.h"
#include "kv/api/gateway/gateway_paths.h"
#include "kv/api/http/http_server.h"
#include "kv/api/net/acceptor.h"
#include "kv/api/rpc/cq_server.h"
#include "kv/api/services/diagnostics.h"
#include "kv/api/services/dispatch.h"
#include "raft/base/assert.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

using api::Acceptor;
using api::Backend;
using api::CqServer;
using api::Gateway;
using api::HttpBody;
using api::HttpRequest;
using api::HttpResponse;
using api::HttpRoutes;
using api::HttpServer;
using api::ProbePort;

// File descriptors reserved for the log, the store, peers and the process itself.
constexpr rlim_t kOwnDescriptors = 768;

int MaxDescriptor() {
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) return std::numeric_limits<int>::max();
  const rlim_t for_clients =
      std::max(limit.rlim_cur / 2, limit.rlim_cur - std::min(limit.rlim_cur, kOwnDescriptors));
  return static_cast<int>(std::min<rlim_t>(for_clients, std::numeric_limits<int>::max()));
}

class OnePortServer final : public ApiServer {
 public:
  OnePortServer(ApiOptions options, ApiDependencies dependencies)
      : backend_(std::move(options), std::move(dependencies)) {}

  ~OnePortServer() override {
    Drain(std::chrono::steady_clock::now());
    Shutdown();
  }

  absl::Status Start() {
    backend_.diagnostics = &diagnostics_;
    Acceptor::Options clients = AcceptorOptions(backend_.options.listen);
    for (ListenAddress& address : clients.listen) address.tls_clients = &backend_.access.tls_clients();
    clients.tls_threads = backend_.options.tls_threads;
    CAIRN_ASSIGN_OR_RETURN(acceptor_, Acceptor::Bind(std::move(clients)));
    if (!backend_.options.listen_probes.empty()) {
      CAIRN_ASSIGN_OR_RETURN(probes_,
                             ProbePort::Start(backend_, AcceptorOptions(backend_.options.listen_probes)));
    }
    CAIRN_ASSIGN_OR_RETURN(grpc_, CqServer::Start(backend_, {.registered = api::RegisteredMethods(),
                                                             .make_driver = &api::MakeDriver}));
    if (backend_.options.gateway) {
      gateway_ = std::make_unique<Gateway>(
          backend_, [this](UniqueFd socket) { grpc_->AddConnection(std::move(socket), ""); });
    }
    http_ = std::make_unique<HttpServer>(
        HttpOptions(), [this](const HttpRequest& request, HttpBody body, HttpServer::Exchange exchange) {
          if (gateway_ && IsForGateway(request)) return gateway_->Handle(request, std::move(body), exchange);
          if (profiles_.Serves(request.path)) return profiles_.Handle(request, exchange);
          routes_.Handle(request, [exchange = std::move(exchange)](HttpResponse response) {
            exchange.Respond(std::move(response));
          });
        });
    routes_.SetPost(http_->poster());
    acceptor_->Start(
        [this](UniqueFd socket, const std::string& bytes) { grpc_->AddConnection(std::move(socket), bytes); },
        [this](UniqueFd socket, std::string bytes) {
          std::string client = backend_.access.tls_clients().AddressOf(socket.get());
          http_->Add(std::move(socket), std::move(bytes), std::move(client));
        });
    return absl::OkStatus();
  }

  [[nodiscard]] std::vector<std::uint16_t> ports() const override { return acceptor_->ports(); }

  [[nodiscard]] std::vector<std::uint16_t> probe_ports() const override {
    return probes_ ? probes_->ports() : std::vector<std::uint16_t>();
  }

  [[nodiscard]] grpc::CompletionQueue& queue() override { return grpc_->queue(); }
  [[nodiscard]] api::Diagnostics& diagnostics() override { return diagnostics_; }

  void Drain(std::chrono::steady_clock::time_point deadline) override {
    if (backend_.draining.exchange(true)) return;
    backend_.leader_wait.Stop();
    if (acceptor_) acceptor_->Stop();
    if (gateway_) gateway_->Close();
    if (grpc_) {
      grpc_->EndStreams();
      grpc_->SendGoaway(acceptor_->ports(), deadline);
    }
    backend_.pending_calls.AwaitZero(deadline);
    backend_.stopping.store(true);
    backend_.pending_calls.AwaitZero(deadline);  // Requests that started before `stopping` was set.
  }

  void Shutdown() override {
    CAIRN_ASSERT(backend_.stopping.load(), "Drain() comes first");
    diagnostics_.Stop();
    // The gateway stops first, so that its last responses reach clients before the connections are closed.
    if (gateway_) gateway_->Stop();
    if (http_) http_->Stop();
    probes_.reset();
    if (grpc_) grpc_->Shutdown(*acceptor_);
  }

 private:
  static bool IsForGateway(const HttpRequest& request) {
    return api::IsGatewayPath(request.path) && request.method != "OPTIONS";
  }

  [[nodiscard]] Acceptor::Options AcceptorOptions(const std::vector<ListenAddress>& listen) const {
    return {.listen = listen,
            .max_half_open = backend_.options.max_half_open_connections,
            .half_open_deadline = backend_.options.half_open_deadline,
            .max_descriptor = MaxDescriptor()};
  }

  [[nodiscard]] HttpServer::Options HttpOptions() const {
    const ApiOptions& options = backend_.options;
    HttpServer::Options http;
    http.access = {.hosts = options.http_hosts, .origins = options.http_origins};
    // Idle HTTP connections must leave descriptors for gRPC clients; with TLS each takes three.
    http.max_connections =
        std::min(options.max_http_connections,
                 std::max<std::size_t>(384, static_cast<std::size_t>(MaxDescriptor()) / 6));
    if (options.gateway) http.keeps_body = &IsForGateway;
    // Messages up to twice the limit must reach the service for its error text; base64 adds a third.
    http.max_body_bytes = 2 * options.receive_limit() / 3 * 4 + (64 << 10);
    http.max_buffered_bytes = options.http_buffer_bytes;
    http.max_all_bodies_bytes = std::max(options.http_buffer_bytes, 4 * http.max_body_bytes);
    http.large_write_deadline = options.large_response_deadline;
    http.large_bytes = kLargeResponse;
    return http;
  }

  Backend backend_;
  api::Diagnostics diagnostics_{backend_};
  HttpRoutes routes_{backend_};
  api::ProfileRoutes profiles_{backend_};
  std::unique_ptr<Acceptor> acceptor_;
  std::unique_ptr<Gateway> gateway_;
  std::unique_ptr<HttpServer> http_;
  std::unique_ptr<ProbePort> probes_;  // Null unless configured.
  std::unique_ptr<CqServer> grpc_;     // Destroyed first: waits for Raft's callbacks.
};

}  // namespace

absl::StatusOr<std::unique_ptr<ApiServer>> ApiServer::Start(ApiOptions options,
                                                            ApiDependencies dependencies) {
  auto server = std::make_unique<OnePortServer>(std::move(options), std::move(dependencies));
  CAIRN_RETURN_IF_ERROR(server->Start());
  return server;
}

}  // namespace cairn::kv
