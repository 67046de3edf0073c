#pragma once

#include <absl/functional/function_ref.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <unordered_map>
#include <unordered_set>
#include <utility>

#include "kv/api/async/completion_queue.h"
#include "kv/api/backend/backend.h"
#include "kv/api/port/http2/http2_server.h"
#include "kv/api/rpc/completion_pacer.h"
#include "raft/replica/group.h"
#include "raft/thread/thread.h"

namespace cairn::kv::api {

// Batches a poller's proposals and read barriers while it has events to handle, since each submission wakes
// every thread on the way to the disk and the peers. Poller thread only.
class RaftBatcher {
 public:
  // Bounds the added latency: reading each request takes a few microseconds.
  static constexpr std::size_t kMaxBatchSize = 64;

  explicit RaftBatcher(raft::Group& group) : group_(group) {}

  void Propose(raft::Flow flow, Payload command, raft::ProposeDone done) {
    waiting_.proposals.push_back({.command = std::move(command), .done = std::move(done), .flow = flow});
    FlushIfFull();
  }
  void ReadBarrier(raft::ReadDone done) {
    waiting_.reads.push_back(std::move(done));
    FlushIfFull();
  }

  [[nodiscard]] bool empty() const { return waiting_.proposals.empty() && waiting_.reads.empty(); }
  void Flush() { group_.Submit(std::exchange(waiting_, {})); }

 private:
  void FlushIfFull() {
    if (waiting_.proposals.size() + waiting_.reads.size() >= kMaxBatchSize) Flush();
  }

  raft::Group& group_;
  raft::Requests waiting_;
};

// The events that a poller reports to its open streams.
class StreamObserver {
 public:
  virtual void OnLeaderLost() = 0;  // Repeatedly, while an election takes too long.
  virtual void OnServiceLimited() = 0;
  virtual void OnAuthChanged() = 0;
  virtual void OnServerStopping() = 0;
  virtual void OnStreamsReclaimed() = 0;
  virtual void OnLoadDue() = 0;                       // Every second.
  [[nodiscard]] virtual bool is_working() const = 0;  // The call waits for this member, not for its client.

 protected:
  ~StreamObserver() = default;
};

// A thread, its event loop and its HTTP/2 connections. Each call belongs to one poller and is used only on
// its thread; other threads reach it through completions().
class Poller final : public CallReceiver {
 public:
  static constexpr std::chrono::milliseconds kTick{100};

  struct Options {
    const char* name;  // Of the thread.
    CallStream::Handler& (*begin_call)(Poller& poller, CallStream& stream, CallContext&& context);
    std::function<void(std::chrono::steady_clock::time_point)> on_tick = nullptr;  // About every kTick.
  };

  Poller(Backend& backend, Http2Port& port, Options options);  // Starts the thread.
  ~Poller();  // Closes its connections, and waits for the calls that wait for Raft or a worker.

  // Runs `job` on the poller's thread and waits for it. Any other thread.
  void Call(absl::FunctionRef<void()> job);
  void EndStreams() { NotifyStreams(&StreamObserver::OnServerStopping); }
  [[nodiscard]] bool HasWorkingStreams() const {
    return std::ranges::any_of(streams_, &StreamObserver::is_working);
  }

  CallStream::Handler& BeginCall(CallStream& stream, CallContext&& context) override {
    return options_.begin_call(*this, stream, std::move(context));
  }

  [[nodiscard]] Backend& backend() { return backend_; }
  [[nodiscard]] EventLoop& loop() { return loop_; }
  [[nodiscard]] Http2Server& http2() { return http2_; }
  [[nodiscard]] CompletionQueue& completions() { return completions_; }
  [[nodiscard]] RaftBatcher& raft() { return raft_; }
  // Pace the unary KV calls; separately, so that a health probe does not wait behind a burst of writes.
  [[nodiscard]] CompletionPacer& reads() { return reads_; }
  [[nodiscard]] CompletionPacer& writes() { return writes_; }
  [[nodiscard]] CompletionPacer& catch_up() { return catch_up_; }  // For watches that are behind.
  [[nodiscard]] usage::LoadMeter::Shard& load() { return load_; }

  void CallBegan();
  void CallEnded();
  // Only unary KV calls measure load: a stream or a lock may be idle for hours.
  void KvCallBegan() { ++kv_calls_; }
  void KvCallEnded() { --kv_calls_; }
  void StreamBegan(StreamObserver& stream) { streams_.insert(&stream); }
  void StreamEnded(StreamObserver& stream) { streams_.erase(&stream); }

  // Calls `on_tick` about every kTick until RemoveTicker(), which must not be called from it.
  using Ticker = std::function<void(std::chrono::steady_clock::time_point)>;
  void AddTicker(const void* owner, Ticker on_tick) { tickers_[owner] = std::move(on_tick); }
  void RemoveTicker(const void* owner) { tickers_.erase(owner); }

  // As in ServerCall::TrackLargeResponse().
  void TrackResponse(CallStream& stream, bool is_chunk);
  void UntrackResponse(CallStream& stream) { large_responses_.erase(&stream); }

 private:
  void Run();
  [[nodiscard]] bool HasPacedWork() const {
    return !reads_.empty() || !writes_.empty() || !catch_up_.empty();
  }
  void Tick(std::chrono::steady_clock::time_point now);
  void NotifyStreams(void (StreamObserver::*event)());
  void ReauthorizeStreams();
  void CancelStalledResponses(std::chrono::steady_clock::time_point now);

  Backend& backend_;
  const Options options_;
  EventLoop loop_;
  CompletionQueue completions_{loop_};
  RaftBatcher raft_{backend_.deps.group};
  raft::QuietFlows quiet_;
  CompletionPacer reads_{&quiet_};
  CompletionPacer writes_{&quiet_};
  CompletionPacer catch_up_;
  usage::LoadMeter::Shard& load_;
  std::size_t calls_ = 0;
  std::size_t kv_calls_ = 0;
  bool ending_ = false;
  std::unordered_set<StreamObserver*> streams_;
  std::unordered_map<const void*, Ticker> tickers_;
  struct LargeResponse {
    std::chrono::steady_clock::time_point began;
    bool is_chunk = false;
  };
  std::unordered_map<CallStream*, LargeResponse> large_responses_;
  std::uint64_t shortages_ = 0;  // SpillFiles::shortages() at the last tick.
  std::chrono::steady_clock::time_point next_leader_check_{};
  std::chrono::steady_clock::time_point next_stream_load_{};
  std::chrono::steady_clock::time_point next_goaway_{};
  std::shared_ptr<const auth::State> auth_state_;  // The state that streams were last checked against,
  std::uint64_t logouts_ = 0;                      // and AccessControl::logouts() at that time.
  Http2Server http2_;
  Thread thread_;
};

}  // namespace cairn::kv::api
