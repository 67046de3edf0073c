#include "kv/api/server.h"

#include <algorithm>
#include <atomic>
#include <thread>
#include <utility>

#include "kv/api/admin/http_routes.h"
#include "kv/api/backend/backend.h"
#include "kv/api/backend/start_timeline.h"
#include "kv/api/gateway/gateway.h"
#include "kv/api/port/http/http_server.h"
#include "kv/api/port/net/acceptor.h"
#include "kv/api/port/net/socket.h"
#include "kv/api/rpc/poller.h"
#include "kv/api/rpc/unary_call.h"
#include "raft/base/assert.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

using api::Acceptor;
using api::Backend;
using api::Gateway;
using api::HttpBody;
using api::HttpRequest;
using api::HttpResponse;
using api::HttpRoutes;
using api::HttpServer;
using api::Poller;
using api::ProbePort;
using api::StartTimeline;
using std::chrono::steady_clock;

// How long clients get to read their last responses at shutdown; ample even on a busy machine.
constexpr std::chrono::milliseconds kFinalResponsesTimeout{1000};

api::CallStream::Handler& BeginCall(Poller& poller, api::CallStream& stream, api::CallContext&& context) {
  return api::ServerCall::Begin(poller, stream, std::move(context), [](api::ServerCall& call) {
    return call.method().stream ? call.method().stream(call) : api::UnaryCall::MakeDriver(call);
  });
}

class OnePortServer final : public ApiServer {
 public:
  explicit OnePortServer(Backend& backend) : backend_(backend) {}

  ~OnePortServer() override {
    Drain(std::chrono::steady_clock::now());
    Shutdown();
    // Each waits for Raft's callbacks. The first goes last, since its ticks end the calls that wait in a
    // queue.
    while (!pollers_.empty()) pollers_.pop_back();
  }

  absl::Status Start() {
    Acceptor::Options clients = AcceptorOptions(backend_.options.listen);
    for (ListenAddress& address : clients.listen) address.prefers_http2 = address.serves_grpc;
    clients.tls_threads = backend_.options.tls_threads;
    clients.admits = [this](int descriptor) {
      return descriptor < backend_.limits.max_descriptor_of_own_client() || MayConnect(descriptor);
    };
    CAIRN_ASSIGN_OR_RETURN(acceptor_, Acceptor::Bind(std::move(clients)));
    if (!backend_.options.listen_probes.empty()) {
      CAIRN_ASSIGN_OR_RETURN(probes_,
                             ProbePort::Start(backend_, AcceptorOptions(backend_.options.listen_probes)));
    }
    http_ = std::make_unique<HttpServer>(
        HttpOptions(), [this](const HttpRequest& request, HttpBody body, HttpServer::Exchange exchange) {
          if (gateway_ && IsForGateway(request)) return gateway_->Handle(request, std::move(body), exchange);
          if (std::ranges::any_of(backend_.pages, [&](const auto& page) { return page(request, exchange); }))
            return;
          routes_.Handle(request, [exchange = std::move(exchange)](HttpResponse response) {
            exchange.Respond(std::move(response));
          });
        });
    routes_.SetPost(http_->poster());
    backend_.limits.Tick(steady_clock::now(), {});  // The first scrape must have all series.
    StartPollers();
    acceptor_->Start(std::bind_front(&OnePortServer::AddHttp2, this),
                     std::bind_front(&OnePortServer::AddHttp1, this));
    return absl::OkStatus();
  }

  [[nodiscard]] std::vector<std::uint16_t> ports() const override { return acceptor_->ports(); }

  [[nodiscard]] std::vector<std::uint16_t> probe_ports() const override {
    return probes_ ? probes_->ports() : std::vector<std::uint16_t>();
  }

  void Drain(std::chrono::steady_clock::time_point deadline) override {
    if (backend_.draining.exchange(true)) return;
    if (acceptor_) acceptor_->StopListening();
    if (http_) http_->BeginDrain();
    OnAllPollers([](Poller& poller) {
      poller.http2().HoldOutput();
      poller.EndStreams();
    });
    std::this_thread::sleep_for(backend_.options.goaway_delay);
    OnAllPollers([](Poller& poller) { poller.http2().SendGoaway(); });
    if (http_) AwaitTransfers(std::min(deadline, steady_clock::now() + backend_.options.transfer_timeout));
    if (acceptor_) acceptor_->Stop();
    backend_.start_gate->Stop();
    backend_.leader_wait.Stop();
    backend_.lease_promises.Stop();
    backend_.pending_calls.AwaitZero(deadline);
    backend_.stopping.store(true);
    OnAllPollers([](Poller& poller) { poller.EndStreams(); });
    backend_.pending_calls.AwaitZero(deadline);  // Requests that started before `stopping` was set.
  }

  void Shutdown() override {
    CAIRN_ASSERT(backend_.stopping.load(), "Drain() comes first");
    if (std::exchange(shut_down_, true)) return;

    const auto deadline = steady_clock::now() + kFinalResponsesTimeout;
    backend_.live_calls.AwaitZero(deadline);
    // The gateway stops first, so that its last responses reach clients before the connections are closed.
    if (gateway_) gateway_->Stop();
    if (http_) http_->Stop();
    probes_.reset();
    OnAllPollers([](Poller& poller) { poller.http2().Linger(); });
    AwaitDisconnects(deadline);
    OnAllPollers([](Poller& poller) { poller.http2().CloseAll(); });
  }

 private:
  void StartPollers() {
    const ApiOptions& options = backend_.options;
    port_.reset(
        new api::Http2Port{.http = &*http_,
                           .methods = &backend_.methods,
                           .files = backend_.response_memory.files(),
                           .rejections = backend_.limits.http2_bytes,
                           .loops = options.pollers,
                           .max_message_bytes = options.receive_limit(),
                           .max_streams = static_cast<std::uint32_t>(options.max_calls_per_connection),
                           .memory_bytes = options.http2_memory_bytes,
                           .ping_interval_min = options.ping_interval_min,
                           .keepalive_interval = options.keepalive_interval,
                           .keepalive_timeout = options.keepalive_timeout,
                           .settings_timeout = options.half_open_deadline,
                           .holds_handshakes = std::bind_front(&OnePortServer::HoldsHandshakes, this)});
    const auto start = [this](const char* name) -> Poller& {
      Poller::Options poller{.name = name, .begin_call = &BeginCall};
      if (pollers_.empty()) poller.on_tick = std::bind_front(&OnePortServer::Tick, this);
      return *pollers_.emplace_back(std::make_unique<Poller>(backend_, *port_, std::move(poller)));
    };
    while (pollers_.size() < options.pollers) start("cairn-poll");
    if (options.gateway) gateway_ = std::make_unique<Gateway>(start("cairn-gateway"));
  }

  void Tick(steady_clock::time_point now) {
    backend_.deps.hub.Tick(now);
    backend_.lease_renewals.Tick(now);
    backend_.leader_wait.Tick(now);
    if (!Serves()) start_mode_ = start_timeline_.Step(now, Follows());
    backend_.start_gate->SetCatchingUp(start_mode_ == StartTimeline::Mode::kCatchesUp);
    backend_.start_gate->Tick(now, backend_.leader_wait.leaderless_time());
    backend_.requests.Tick();
    const Reader::Sizes sizes = backend_.deps.reader.sizes();
    backend_.limits.Tick(now, {.leases = sizes.leases, .sessions = sizes.sessions});
  }

  // Whether the start is over. A member that has enrolled itself rejects most calls until it is promoted.
  bool Serves() {
    if (serves_.load(std::memory_order_relaxed)) return true;
    if (!backend_.start_gate->is_open()) return false;
    const std::shared_ptr<const Members> members = backend_.deps.members();
    const MemberInfo* const self = members->Find(raft::NodeId{backend_.deps.identity.member_id});
    if (self != nullptr && self->enrolled) return false;
    serves_.store(true, std::memory_order_relaxed);
    return true;
  }

  [[nodiscard]] bool Follows() const {
    const raft::GroupStatus status = backend_.deps.group.status();
    return status.leader && !status.is_leader();
  }

  bool HoldsHandshakes() {
    return !Serves() && !backend_.draining && start_mode_ != StartTimeline::Mode::kAlone;
  }

  [[nodiscard]] bool MayConnect(int descriptor) {
    return descriptor < backend_.limits.max_descriptor() ||
           backend_.limits.MayConnect({.address = api::ClientAddressOf(descriptor)}, descriptor);
  }

  void Count(api::Socket& socket) {
    socket.Hold(backend_.limits.CountConnection({.address = socket.address()}));
  }

  void AddHttp1(api::AcceptedConnection connection) {
    if (!MayConnect(connection.socket->descriptor())) return;
    Count(*connection.socket);
    http_->Add(std::move(connection));
  }

  void AddHttp2(api::AcceptedConnection connection) {
    connection.is_for_own_client = !MayConnect(connection.socket->descriptor());
    Count(*connection.socket);
    Poller& poller = *pollers_[next_poller_++ % backend_.options.pollers];
    poller.loop().Post([&poller, connection = std::move(connection)]() mutable {
      poller.http2().Add(std::move(connection));
    });
  }

  void OnAllPollers(absl::FunctionRef<void(Poller&)> job) {
    for (const auto& poller : pollers_) poller->Call([&] { job(*poller); });
  }

  void AwaitTransfers(steady_clock::time_point deadline) {
    const steady_clock::time_point began = steady_clock::now();
    steady_clock::time_point responses_due = began;
    for (steady_clock::time_point now = began; now < deadline; now = steady_clock::now()) {
      const steady_clock::time_point idle_since = now - kFinalResponsesTimeout;
      // At first clients get time to finish connecting and to read the GOAWAY, and an election to end.
      const bool is_early = began > idle_since;
      if (!is_early) backend_.start_gate->Stop();
      if (!is_early && !backend_.deps.group.has_leader()) backend_.leader_wait.Stop();
      bool busy = is_early && (acceptor_->HasUndeliveredConnections() || port_->connections > 0);
      busy |= http_->IsAnyBusy(idle_since);
      bool working = backend_.pending_calls.value() > 0;
      OnAllPollers([&](Poller& poller) {
        poller.EndStreams();
        poller.http2().SendGoaway();  // Also to the connections that were delivered meanwhile.
        working = working || poller.HasWorkingStreams();
        busy |= poller.http2().IsAnyBusy(idle_since);
      });
      // A connection that has waited for its handler looks stalled until the response reaches it.
      if (working) responses_due = now + Poller::kTick;
      if (!busy && now >= responses_due) return;
      std::this_thread::sleep_for(std::chrono::milliseconds(10));
    }
  }

  void AwaitDisconnects(steady_clock::time_point deadline) const {
    while (port_ && port_->connections > 0 && steady_clock::now() < deadline)
      std::this_thread::sleep_for(std::chrono::milliseconds(2));
  }

  [[nodiscard]] bool IsUrgent(std::string_view path) const {
    const api::Method* const method = api::FindGatewayMethod(backend_.methods, path);
    return method != nullptr ? method->urgent : path == "/health" || path == "/readyz" || path == "/livez";
  }

  [[nodiscard]] bool StreamsBody(const HttpRequest& request) const {
    const api::Method* const method = api::FindGatewayMethod(backend_.methods, request.path);
    return method != nullptr && method->type == api::RpcType::kBidiStream;
  }

  static bool IsForGateway(const HttpRequest& request) {
    return api::IsGatewayPath(request.path) && request.method != "OPTIONS";
  }

  [[nodiscard]] Acceptor::Options AcceptorOptions(const std::vector<ListenAddress>& listen) const {
    return {.listen = listen,
            .max_half_open = backend_.options.max_half_open_connections,
            .half_open_deadline = backend_.options.half_open_deadline,
            .max_descriptor = backend_.limits.max_reserved_descriptor()};
  }

  [[nodiscard]] HttpServer::Options HttpOptions() const {
    const ApiOptions& options = backend_.options;
    HttpServer::Options http;
    http.access = {.hosts = options.http_hosts, .origins = options.http_origins};
    // Idle HTTP connections must leave descriptors for gRPC clients.
    http.max_connections =
        std::min(options.max_http_connections,
                 std::max<std::size_t>(384, static_cast<std::size_t>(backend_.limits.max_descriptor()) / 6));
    if (options.gateway) http.keeps_body = &IsForGateway;
    http.streams_body = std::bind_front(&OnePortServer::StreamsBody, this);
    http.is_urgent = std::bind_front(&OnePortServer::IsUrgent, this);
    http.max_body_bytes = options.json_limit();
    http.max_buffered_bytes = options.http_buffer_bytes;
    http.max_all_bodies_bytes = std::max(options.http_buffer_bytes, 4 * http.max_body_bytes);
    http.large_write_deadline = options.large_response_deadline;
    http.large_bytes = kLargeResponse;
    return http;
  }

  Backend& backend_;
  StartTimeline start_timeline_{backend_.started, backend_.options.min_stream_grace};  // For Tick().
  std::atomic<StartTimeline::Mode> start_mode_{StartTimeline::Mode::kUndecided};
  std::atomic<bool> serves_{false};

  HttpRoutes routes_{backend_, api::HttpPort::kClient};

  std::unique_ptr<Acceptor> acceptor_;
  std::unique_ptr<Gateway> gateway_;
  std::unique_ptr<HttpServer> http_;
  std::unique_ptr<ProbePort> probes_;  // Null unless configured.
  std::unique_ptr<api::Http2Port> port_;
  std::vector<std::unique_ptr<Poller>> pollers_;  // The gateway's is last.
  std::size_t next_poller_ = 0;                   // The acceptor delivers one connection at a time.
  bool shut_down_ = false;
};

}  // namespace

absl::StatusOr<std::unique_ptr<ApiServer>> ApiServer::Start(Backend& backend) {
  auto server = std::make_unique<OnePortServer>(backend);
  CAIRN_RETURN_IF_ERROR(server->Start());
  return server;
}

}  // namespace cairn::kv
