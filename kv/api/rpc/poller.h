#pragma once

#include <grpcpp/grpcpp.h>

#include <chrono>
#include <functional>
#include <memory>
#include <thread>
#include <unordered_map>
#include <unordered_set>

#include "kv/api/async/completion_queue.h"
#include "kv/api/backend/backend.h"
#include "kv/api/rpc/completion_pacer.h"
#include "kv/api/rpc/load_recorder.h"
#include "kv/api/rpc/raft_batcher.h"
#include "kv/api/rpc/response_batch.h"

namespace cairn::kv::api {

// The events that a poller reports to its open streams.
class StreamObserver {
 public:
  virtual void OnLeaderLost() = 0;
  virtual void OnServiceLimited() = 0;
  virtual void OnAuthChanged() = 0;
  virtual void OnServerStopping() = 0;
  virtual void OnLoadDue() = 0;  // Every second.

 protected:
  ~StreamObserver() = default;
};

// A thread and the gRPC queue that it polls. Each call belongs to one poller and is used only on its thread;
// other threads reach it through completions().
class Poller {
 public:
  static constexpr std::chrono::milliseconds kTick{100};

  Poller(Backend& backend, std::unique_ptr<grpc::ServerCompletionQueue> queue);
  ~Poller();  // REQUIRES: joined, or never started.

  // `on_tick` runs on the thread about every kTick.
  void Start(std::function<void(std::chrono::steady_clock::time_point)> on_tick);
  // Ends all streams of this poller because the server stops. Any thread.
  void EndStreams() { completions_.Push(end_streams_); }
  // Ends the thread after its last call, posted ones included. Any thread. REQUIRES: the gRPC server is shut
  // down, which fails the posted calls.
  void EndWithLastCall() { completions_.Push(end_with_last_call_); }
  void Join();

  [[nodiscard]] Backend& backend() { return backend_; }
  [[nodiscard]] grpc::ServerCompletionQueue& queue() { return *queue_; }
  [[nodiscard]] CompletionQueue& completions() { return completions_; }
  [[nodiscard]] RaftBatcher& raft() { return raft_; }
  // Pace the registered calls; separately, so that a health probe does not wait behind a burst of writes.
  [[nodiscard]] CompletionPacer& reads() { return reads_; }
  [[nodiscard]] CompletionPacer& writes() { return writes_; }
  [[nodiscard]] CompletionPacer& catch_up() { return catch_up_; }  // For watches that are behind.
  [[nodiscard]] ResponseBatch& responses() { return responses_; }
  [[nodiscard]] LoadRecorder& load() { return load_; }

  // Call accounting, on the poller's thread or before it starts. A posted call either begins and ends, or is
  // unposted at shutdown.
  void CallPosted() { ++posted_; }
  void CallUnposted();
  void CallBegan() { backend_.live_calls.Begin(); }
  void CallEnded();
  // Only registered calls measure load: a stream or a lock may be idle for hours.
  void RegisteredCallBegan() { ++registered_calls_; }
  void RegisteredCallEnded() { --registered_calls_; }
  void StreamBegan(StreamObserver& stream) { streams_.insert(&stream); }
  void StreamEnded(StreamObserver& stream) { streams_.erase(&stream); }

  // Tracks a large response being sent. gRPC does not report its progress, so after
  // ApiOptions::large_response_deadline it is cancelled only if another needs the space, or much later.
  void TrackLargeResponse(grpc::ServerContextBase& call);
  // The same for a chunk of a stream that pins other resources; always cancelled at the deadline.
  void TrackChunk(grpc::ServerContextBase& call);
  void UntrackResponse(grpc::ServerContextBase& call) { large_responses_.erase(&call); }

 private:
  class EndStreamsCompletion final : public Completion {
   public:
    explicit EndStreamsCompletion(Poller& poller) : poller_(poller) {}
    void OnCompletion() override { poller_.NotifyStreams(&StreamObserver::OnServerStopping); }

   private:
    Poller& poller_;
  };

  class EndWithLastCallCompletion final : public Completion {
   public:
    explicit EndWithLastCallCompletion(Poller& poller) : poller_(poller) {}
    void OnCompletion() override {
      poller_.ending_ = true;
      poller_.ShutdownIfIdle();
    }

   private:
    Poller& poller_;
  };

  void Run();
  [[nodiscard]] bool HasPacedWork() const {
    return !reads_.empty() || !writes_.empty() || !catch_up_.empty();
  }
  // Called after each poll; `idle` if that found no event.
  void MaybeBeginBatches(bool idle);
  void ShutdownIfIdle();
  void Tick(std::chrono::steady_clock::time_point now);
  void CheckLeader();
  void NotifyStreams(void (StreamObserver::*event)());
  void ReauthorizeStreams();
  void CancelStalledResponses(std::chrono::steady_clock::time_point now);

  Backend& backend_;
  std::unique_ptr<grpc::ServerCompletionQueue> queue_;
  CompletionQueue completions_{*queue_};
  RaftBatcher raft_{backend_.deps.group};
  raft::QuietFlows quiet_;
  CompletionPacer reads_{&quiet_};
  CompletionPacer writes_{&quiet_};
  CompletionPacer catch_up_;
  ResponseBatch responses_;
  LoadRecorder load_{backend_};
  EndStreamsCompletion end_streams_{*this};
  EndWithLastCallCompletion end_with_last_call_{*this};
  std::function<void(std::chrono::steady_clock::time_point)> on_tick_;
  std::thread thread_;

  // The following belong to the poller's thread.
  // Calls owned by the queue. Their events start new operations, so the queue stays open until this is 0.
  std::size_t posted_ = 0;
  std::size_t registered_calls_ = 0;
  int polls_in_batch_ = 0;
  int idle_polls_ = 0;  // Since the last event or batch.
  bool ending_ = false;
  std::unordered_set<StreamObserver*> streams_;
  struct LargeResponse {
    std::chrono::steady_clock::time_point began;
    bool is_chunk = false;
  };
  std::unordered_map<grpc::ServerContextBase*, LargeResponse> large_responses_;
  std::uint64_t shortages_ = 0;  // SpillFiles::shortages() at the last tick.
  std::chrono::steady_clock::time_point next_leader_check_{};
  std::chrono::steady_clock::time_point next_stream_load_{};
  int checks_without_leader_ = 0;
  std::shared_ptr<const auth::State> auth_state_;  // The state that streams were last checked against.
};

}  // namespace cairn::kv::api
