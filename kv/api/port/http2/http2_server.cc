#include "kv/api/port/http2/http2_server.h"

#include <algorithm>
#include <utility>

#include "kv/api/port/http/http_server.h"
#include "kv/api/port/http2/http2_connection.h"

namespace cairn::kv::api {
namespace {

constexpr std::size_t kTurnsPerRound = 32;

}  // namespace

Http2Server::Http2Server(Http2Port& port, EventLoop& events, CallReceiver& receiver)
    : loop_(new Http2Loop{.port = port, .events = events, .receiver = receiver}) {}

Http2Server::~Http2Server() {
  CloseAll();
  while (loop_->events.RunReady()) {
  }
}

void Http2Server::Add(AcceptedConnection accepted) {
  if (!accepted.socket->Attach(loop_->events)) return;
  connections_.emplace_back(std::make_shared<Http2Connection>(*loop_, std::move(accepted)))->Wake();
}

bool Http2Server::has_turns() const { return !loop_->turns.empty(); }

bool Http2Server::holds_handshakes() const { return loop_->holds_handshakes; }

void Http2Server::RunTurns() {
  for (std::size_t left = std::min(loop_->turns.size(), kTurnsPerRound); left > 0; --left) {
    const std::shared_ptr<Http2Connection> connection = std::move(loop_->turns.front());
    loop_->turns.pop_front();
    connection->TakeTurn();
    loop_->buffers.SpillIfFull();
  }
}

void Http2Server::Tick(EventLoop::Clock::time_point now) {
  // A peer's buffers refer to no cache, and copying a large message would delay heartbeats.
  if (!loop_->port.is_for_peers()) loop_->buffers.Tick();
  loop_->holds_handshakes = false;
  for (const auto& connection : connections_) connection->Tick(now);
  if (!loop_->port.is_for_peers()) CloseIdleHttpConnections(now);
  std::erase_if(connections_, [](const auto& connection) { return connection->closed(); });
}

// As for HTTP/1.1, so that a prober that leaks connections cannot use up the descriptors.
void Http2Server::CloseIdleHttpConnections(EventLoop::Clock::time_point now) {
  const HttpServerOptions& options = loop_->port.http->options();
  std::vector<Http2Connection*> idle;
  for (const auto& connection : connections_) {
    if (!connection->is_idle_http()) continue;
    now - connection->last_read() < options.idle_timeout ? idle.push_back(connection.get())
                                                         : connection->CloseIdle();
  }
  const std::size_t limit = std::max<std::size_t>(1, options.max_connections / loop_->port.loops);
  if (idle.size() <= limit) return;
  std::ranges::sort(idle, {}, &Http2Connection::last_read);
  for (std::size_t i = 0; i < idle.size() - limit; ++i) idle[i]->CloseIdle();
}

void Http2Server::HoldOutput() { loop_->output_held = true; }

void Http2Server::SendGoaway() {
  loop_->output_held = false;
  for (const auto& connection : connections_) connection->BeginGoaway();
}

bool Http2Server::IsAnyBusy(EventLoop::Clock::time_point idle_since) const {
  // Asks all, so that each notices its stall in time.
  return std::ranges::count_if(connections_,
                               [&](const auto& connection) { return connection->IsBusy(idle_since); }) > 0;
}

void Http2Server::Linger() {
  // Sends what is ready.
  for (std::size_t done = 0; done < connections_.size(); done += kTurnsPerRound) RunTurns();
  for (const auto& connection : connections_) connection->Linger(std::chrono::minutes(1));
}

void Http2Server::CloseAll() {
  for (const auto& connection : connections_) connection->Close();
  connections_.clear();
  loop_->turns.clear();
}

}  // namespace cairn::kv::api
