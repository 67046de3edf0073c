#include "kv/api/http2/http2_server.h"

#include <algorithm>
#include <utility>

#include "kv/api/http2/http2_connection.h"

namespace cairn::kv::api {
namespace {

constexpr std::size_t kTurnsPerRound = 32;
// Several times what a member keeps in flight in Raft, so that one connection reaches the full throughput.
constexpr std::size_t kMaxShareBytes = 32 << 20;

}  // namespace

Http2Server::Http2Server(Http2Port& port, EventLoop& events, CallReceiver& receiver)
    : loop_(new Http2Loop{.port = port,
                          .events = events,
                          .receiver = receiver,
                          .grants = GrantQueue(port.memory_bytes / 4 / port.loops,
                                               std::min(port.memory_bytes / 4, kMaxShareBytes))}) {}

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

void Http2Server::RunTurns() {
  for (std::size_t left = std::min(loop_->turns.size(), kTurnsPerRound); left > 0; --left) {
    const std::shared_ptr<Http2Connection> connection = std::move(loop_->turns.front());
    loop_->turns.pop_front();
    connection->TakeTurn();
  }
}

void Http2Server::Tick(EventLoop::Clock::time_point now) {
  loop_->grants.Tick(now);
  for (const auto& connection : connections_) connection->Tick(now);
  std::erase_if(connections_, [](const auto& connection) { return connection->closed(); });
}

void Http2Server::HoldOutput() { loop_->output_held = true; }

void Http2Server::SendGoaway() {
  loop_->output_held = false;
  for (const auto& connection : connections_) connection->BeginGoaway();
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
