#include "kv/node/ports.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <filesystem>

#include "kv/model/text.h"
#include "kv/node/node_options.h"
#include "kv/telemetry/log/log.h"

namespace cairn::kv::node {
namespace {

// Closing a TLS connection silently looks like a rejected certificate. No SETTINGS frame comes first, so that
// a client never counts the connection as ready and sends no call on it.
constexpr std::string_view kGoaway{"\0\0\x08\x07\0\0\0\0\0\0\0\0\0\0\0\0\0", 17};

absl::Status CannotListen(const absl::Status& status, std::string_view port, std::string_view flag) {
  if (!absl::IsUnavailable(status)) return Annotate(status, port);
  return {status.code(), fmt::format("{}: {}; stop what uses it (ss -ltnp names it), or give other --{}",
                                     port, MessageOf(status), flag)};
}

Ports::Listeners ListenersOf(const Settings& settings, const NodeTls& tls) {
  const auto address = [&tls](const Url& url) { return ListenAddressOf(url, tls.client()); };
  Ports::Listeners listeners;
  for (const Url& url : settings.listen_client_urls)
    listeners.clients.emplace_back(address(url)).serves_http = settings.listen_client_http_urls.empty();
  for (const Url& url : settings.listen_client_http_urls)
    listeners.clients.emplace_back(address(url)).serves_grpc = false;
  for (const Url& url : settings.listen_metrics_urls) listeners.probes.push_back(address(url));
  listeners.peers = PeerListenerOf(settings.listen_peer_urls, tls.peer());
  return listeners;
}

bool PassesProbe(Absence::Passes passes, const api::HttpRequest& request) {
  const bool from_kubelet = request.Header("user-agent").starts_with("kube-probe/");
  if (request.path == "/readyz") return passes >= Absence::Passes::kKubelet && from_kubelet;
  return request.path == "/health" && passes >= Absence::Passes::kLiveness &&
         (from_kubelet || request.QueryValues("serializable") == std::vector<std::string>{"true"});
}

// Nobody can connect to a unix socket whose file was deleted.
bool HasLostAFile(const api::ListeningSockets& sockets) {
  return std::ranges::any_of(sockets, [](const auto& socket) {
    std::error_code error;
    return !socket->path.empty() && !std::filesystem::is_socket(socket->path, error);
  });
}

void WarnOfSilentPort(const absl::Status& status) {
  if (!status.ok())
    LogWarning("cannot serve probes while the member is offline",
               {{"reason", std::string(MessageOf(status))}});
}

}  // namespace

absl::Status Ports::OpenTls() {
  if (has_tls_) return tls_.RenewSelfSigned(settings_);
  CAIRN_ASSIGN_OR_RETURN(tls_, NodeTls::Open(settings_));
  has_tls_ = true;
  listeners_ = ListenersOf(settings_, tls_);
  return absl::OkStatus();
}

void Ports::ReloadTls() { static_cast<void>(tls_.Step(std::chrono::steady_clock::now())); }

absl::Status Ports::Bind() {
  CAIRN_RETURN_IF_ERROR(OpenTls());
  if (HasLostAFile(client_sockets_) || HasLostAFile(peer_sockets_)) Close();
  const char* const flags =
      listeners_.probes.empty() ? "listen-client-urls" : "listen-client-urls or --listen-metrics-urls";
  api::ListeningSockets of_clients;
  for (std::vector<ListenAddress>* const addresses : {&listeners_.clients, &listeners_.probes}) {
    const absl::StatusOr<api::ListeningSockets> sockets = api::BindSockets(*addresses);
    if (!sockets.ok()) return CannotListen(sockets.status(), "client port", flags);
    of_clients.append_range(*sockets);
  }
  client_sockets_ = std::move(of_clients);
  absl::StatusOr<api::ListeningSockets> of_peers = api::BindSockets(listeners_.peers.listen);
  if (!of_peers.ok()) return CannotListen(of_peers.status(), "peer port", "listen-peer-urls");
  peer_sockets_ = *std::move(of_peers);
  return absl::OkStatus();
}

absl::Status Ports::Open() {
  absl::Status bound = Bind();
  StartResponding();
  return bound;
}

void Ports::OpenOrWarn() { WarnOfSilentPort(Open()); }

absl::StatusOr<Ports::Listeners> Ports::HandOver() {
  CAIRN_RETURN_IF_ERROR(Bind());
  StopResponding();
  return listeners_;
}

void Ports::Close() {
  StopResponding();
  client_sockets_.clear();
  peer_sockets_.clear();
}

void Ports::Announce(const Absence& absence) {
  {
    const absl::MutexLock lock(&mu_);
    absence_ = absence;
    detail_.clear();
    add_metrics_ = nullptr;
  }
  StartResponding();
}

void Ports::SetDetail(std::string detail) {
  const absl::MutexLock lock(&mu_);
  detail_ = std::move(detail);
}

void Ports::SetMetrics(std::function<void(api::MetricFamilies&)> add) {
  const absl::MutexLock lock(&mu_);
  add_metrics_ = std::move(add);
}

void Ports::StartResponding() {
  RejectPeers();
  if (client_sockets_.empty() || acceptor_ != nullptr) return;
  std::vector<ListenAddress> addresses = listeners_.clients;
  addresses.append_range(listeners_.probes);
  auto acceptor = api::Acceptor::Bind({.listen = std::move(addresses)});
  if (!acceptor.ok()) return WarnOfSilentPort(acceptor.status());
  api::HttpServer& http =
      http_.emplace(api::HttpServer::Options{.max_connections = 256},
                    [this](const api::HttpRequest& request, const api::HttpBody& /*body*/,
                           const api::HttpExchange& exchange) { exchange.Respond(Respond(request)); });
  acceptor_ = *std::move(acceptor);
  acceptor_->Start([&http](auto connection) { http.Refuse(std::move(connection), std::string(kGoaway)); },
                   std::bind_front(&api::HttpServer::Add, &http));
}

void Ports::StopResponding() {
  peers_.reset();
  acceptor_.reset();
  http_.reset();
}

void Ports::RejectPeers() {
  if (peer_sockets_.empty()) return;
  absl::Status rejection;
  {
    const absl::MutexLock lock(&mu_);
    rejection = absl::UnavailableError(std::string(absence_.to_peers));
  }
  peers_.emplace().RejectOtherCallsWith(std::move(rejection));
  WarnOfSilentPort(peers_->Listen(listeners_.peers));
}

api::HttpResponse Ports::Respond(const api::HttpRequest& request) {
  if (request.path == "/livez" || request.path.starts_with("/livez/")) return {.body = "ok\n", .headers = {}};
  const absl::MutexLock lock(&mu_);
  if (request.path == "/metrics" && add_metrics_) {
    api::MetricFamilies metrics;
    add_metrics_(metrics);
    return {.content_type = "text/plain; version=0.0.4; charset=utf-8",
            .body = metrics.Serialize(),
            .headers = {}};
  }
  const bool passes = PassesProbe(absence_.passes, request);
  const std::string reason =
      passes ? "" : fmt::format("{}{}{}", absence_.problem, detail_.empty() ? "" : ": ", detail_);
  return {.status = passes ? 200 : 503,
          .content_type = "application/json",
          .body = fmt::format(R"({{"health":"{}","reason":{}}})", passes, JsonString(reason)),
          .headers = {}};
}

}  // namespace cairn::kv::node
