#pragma once

#include <absl/functional/function_ref.h>

#include <mutex>
#include <thread>
#include <vector>

#include "kv/api/port/http2/http2_server.h"
#include "kv/api/port/net/event_loop.h"
#include "raft/thread/thread.h"

namespace cairn::kv::api {

// The thread of the peer port. One mutex guards its connections, so that another thread can write a frame
// without waking this one. The transport is never called under that mutex, and no other thread waits for it.
// Internal to kv/api/port/peer.
class PeerLoop {
 public:
  PeerLoop(Http2Port& port, CallReceiver& receiver);
  ~PeerLoop();  // REQUIRES: no call is open.

  // Runs `job` under the mutex: at once on the loop's thread, otherwise later. REQUIRES: not under the mutex.
  void Run(EventLoop::Job job);
  // If the mutex is free: runs `write`, sends the output and runs `sent`, all on this thread.
  [[nodiscard]] bool TrySend(absl::FunctionRef<void()> write, absl::FunctionRef<void()> sent);

  // Under the mutex. `job` runs on the loop's thread without it, in order.
  void Defer(EventLoop::Job job) { deferred_.push_back(std::move(job)); }
  [[nodiscard]] Http2Server& http2() { return http2_; }

 private:
  void Loop();
  [[nodiscard]] bool IsOwnThread() const { return std::this_thread::get_id() == thread_.id(); }
  [[nodiscard]] bool HasWork() const { return http2_.has_turns() || !deferred_.empty(); }
  void RunTurns();

  std::mutex mutex_;
  EventLoop events_{&mutex_};
  Http2Server http2_;
  std::vector<EventLoop::Job> deferred_;
  std::vector<EventLoop::Job> running_;  // The loop's thread only.
  bool ending_ = false;
  Thread thread_;  // Last.
};

}  // namespace cairn::kv::api
