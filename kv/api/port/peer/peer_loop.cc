#include "kv/api/port/peer/peer_loop.h"

#include <chrono>
#include <utility>

#include "kv/api/port/net/batch_scheduling.h"
#include "raft/replica/runtime/inline_executor.h"

namespace cairn::kv::api {
namespace {

constexpr std::chrono::milliseconds kPeerTick{500};  // For keepalives and deadlines.
// A pass delivers one message of each stream. The replica takes its turn after at most this many.
constexpr int kPassesPerRound = 32;

}  // namespace

PeerLoop::PeerLoop(Http2Port& port, CallReceiver& receiver)
    : http2_(port, events_, receiver), thread_("cairn-peer-port", [this] { Loop(); }) {}

PeerLoop::~PeerLoop() {
  events_.Post([this] { ending_ = true; });
  thread_.Stop();
}

void PeerLoop::Run(EventLoop::Job job) {
  if (!IsOwnThread()) return events_.Post(std::move(job));
  const std::lock_guard lock(mutex_);
  job();
}

bool PeerLoop::TrySend(absl::FunctionRef<void()> write, absl::FunctionRef<void()> sent) {
  std::unique_lock lock(mutex_, std::try_to_lock);
  if (!lock) return false;
  // Other threads must not do the work of other connections, such as receiving a snapshot.
  if (!IsOwnThread() && http2_.has_turns()) return false;
  write();
  http2_.RunTurns();
  sent();
  const bool wakes = HasWork() && !IsOwnThread();
  lock.unlock();
  if (wakes) events_.Post([] {});
  return true;
}

void PeerLoop::RunTurns() {
  for (int pass = 0; pass < kPassesPerRound; ++pass) {
    {
      const std::lock_guard lock(mutex_);
      http2_.RunTurns();
      running_.swap(deferred_);
    }
    if (running_.empty()) return;
    for (EventLoop::Job& job : running_) job();
    running_.clear();
  }
}

void PeerLoop::Loop() {
  raft::InlineExecutor executor;
  BatchScheduling scheduling;
  auto next_tick = EventLoop::Clock::now() + kPeerTick;
  for (bool has_work = false; has_work || !ending_;) {
    if (!has_work) events_.RunOneUntil(next_tick);
    // Before the poll, so that a pause of this thread does not count as a peer's silence.
    const auto now = EventLoop::Clock::now();
    has_work = events_.RunReady();
    RunTurns();
    executor.TakeTurn();
    scheduling.Update(now);
    const std::lock_guard lock(mutex_);
    if (now >= next_tick) {
      http2_.Tick(now);
      next_tick = now + kPeerTick;
    }
    has_work |= HasWork();
  }
}

}  // namespace cairn::kv::api
