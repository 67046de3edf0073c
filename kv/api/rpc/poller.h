#pragma once

#include <grpcpp/grpcpp.h>

#include <chrono>
#include <functional>
#include <memory>
#include <thread>
#include <unordered_map>
#include <unordered_set>

#include "kv/api/async/mailbox.h"
#include "kv/api/backend/backend.h"
#include "kv/api/rpc/gathered_requests.h"
#include "kv/api/rpc/paced_mail.h"
#include "kv/api/rpc/response_batch.h"

namespace cairn::kv::api {

// The events that a poller reports to its open streams.
class StreamObserver {
 public:
  virtual void OnLeaderLost() = 0;
  virtual void OnCorruption() = 0;
  virtual void OnAuthChanged() = 0;
  virtual void OnServerStopping() = 0;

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
  void EndStreams() { mailbox_.Push(end_streams_); }
  // Ends the thread after its last call, posted ones included. Any thread. REQUIRES: the gRPC server is shut
  // down, which fails the posted calls.
  void EndWithLastCall() { mailbox_.Push(end_with_last_call_); }
  void Join();

  [[nodiscard]] Backend& backend() { return backend_; }
  [[nodiscard]] grpc::ServerCompletionQueue& queue() { return *queue_; }
  [[nodiscard]] Mailbox& mailbox() { return mailbox_; }
  [[nodiscard]] GatheredRequests& raft() { return raft_; }
  // Pace the registered calls; separately, so that a health probe does not wait behind a burst of writes.
  [[nodiscard]] PacedMail& reads() { return reads_; }
  [[nodiscard]] PacedMail& writes() { return writes_; }
  [[nodiscard]] ResponseBatch& responses() { return responses_; }

  // Call accounting, on the poller's thread or before it starts. A posted call either begins and ends, or is
  // unposted at shutdown.
  void CallPosted() { ++posted_; }
  void CallWithdrawn();
  void CallBegan() { backend_.live_calls.Begin(); }
  void CallEnded();
  // Only registered calls measure load: a stream or a lock may be idle for hours.
  void HotCallBegan() { ++hot_calls_; }
  void HotCallEnded() { --hot_calls_; }
  void StreamBegan(StreamObserver& stream) { streams_.insert(&stream); }
  void StreamEnded(StreamObserver& stream) { streams_.erase(&stream); }

  // Tracks a large response being sent. gRPC does not report its progress, so after
  // ApiOptions::large_response_deadline it is cancelled only if another needs the space, or much later.
  void LargeAnswerMoves(grpc::ServerContextBase& call);
  // The same for a chunk of a stream that pins other resources; always cancelled at the deadline.
  void ChunkMoves(grpc::ServerContextBase& call);
  void LargeAnswerOver(grpc::ServerContextBase& call) { large_answers_.erase(&call); }

 private:
  class EndStreamsMail final : public Mail {
   public:
    explicit EndStreamsMail(Poller& poller) : poller_(poller) {}
    void OnMail() override { poller_.NotifyStreams(&StreamObserver::OnServerStopping); }

   private:
    Poller& poller_;
  };

  class EndWithLastCallMail final : public Mail {
   public:
    explicit EndWithLastCallMail(Poller& poller) : poller_(poller) {}
    void OnMail() override {
      poller_.ending_ = true;
      poller_.EndIfOver();
    }

   private:
    Poller& poller_;
  };

  void Run();
  void EndIfOver();
  void Tick(std::chrono::steady_clock::time_point now);
  void CheckLeader();
  void NotifyStreams(void (StreamObserver::*event)());
  void ReauthorizeStreams();
  void GiveUpLargeAnswers(std::chrono::steady_clock::time_point now);

  Backend& backend_;
  std::unique_ptr<grpc::ServerCompletionQueue> queue_;
  Mailbox mailbox_{*queue_};
  GatheredRequests raft_{backend_.deps.group};
  PacedMail reads_;
  PacedMail writes_;
  ResponseBatch responses_;
  EndStreamsMail end_streams_{*this};
  EndWithLastCallMail end_with_last_call_{*this};
  std::function<void(std::chrono::steady_clock::time_point)> on_tick_;
  std::thread thread_;

  // The following belong to the poller's thread.
  // Calls owned by the queue. Their events start new operations, so the queue stays open until this is 0.
  std::size_t posted_ = 0;
  std::size_t hot_calls_ = 0;
  bool ending_ = false;
  std::unordered_set<StreamObserver*> streams_;
  struct LargeAnswer {
    std::chrono::steady_clock::time_point began;
    bool is_chunk = false;
  };
  std::unordered_map<grpc::ServerContextBase*, LargeAnswer> large_answers_;
  std::uint64_t shortages_ = 0;  // SpillFiles::shortages() at the last tick.
  std::chrono::steady_clock::time_point next_leader_check_{};
  int checks_without_leader_ = 0;
  std::shared_ptr<const auth::State> auth_state_;  // The state that streams were last checked against.
};

}  // namespace cairn::kv::api
