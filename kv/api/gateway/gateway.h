#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/functional/any_invocable.h>
#include <absl/synchronization/mutex.h>
#include <grpcpp/grpcpp.h>

#include <atomic>
#include <chrono>
#include <cstddef>
#include <deque>
#include <memory>
#include <optional>
#include <thread>
#include <unordered_map>
#include <vector>

#include "kv/api/async/completion_queue.h"
#include "kv/api/backend/backend.h"
#include "kv/api/gateway/gateway_call.h"
#include "kv/api/gateway/gateway_channel.h"
#include "kv/api/http/http_server.h"

namespace cairn::kv::api {

// etcd's JSON gateway: POST /v3/... with JSON requests and responses.
//
// As in etcd, it is a gRPC client of its own server. Its requests thus get the same limits and metrics as all
// others, at the cost of a second encoding. One dedicated thread polls the calls and converts JSON without
// blocking, so that conversion never delays probes on the HTTP server's thread.
class Gateway final : public GatewayCall::Host {
 public:
  Gateway(Backend& backend, GatewayChannel::Connect connect);
  ~Gateway() override;  // Calls Stop().

  // Called on the HTTP server's thread. REQUIRES: IsGatewayPath(request.path).
  void Handle(const HttpRequest& request, HttpBody body, const HttpServer::Exchange& exchange);

  // Stops connecting, so that the gRPC server can shut down. REQUIRES: Backend::draining.
  void Close() { channel_.Close(); }

  // Waits briefly for the calls, cancels the rest, and joins the thread. Later requests get no response.
  // Idempotent. REQUIRES: the gRPC server is drained, and the HTTP server still runs.
  void Stop();

 private:
  class Inbox final : private Completion {
   public:
    explicit Inbox(grpc::CompletionQueue& queue) : completion_queue_(queue) {}
    void Push(absl::AnyInvocable<void()> job);  // Any thread.
    void Close();

   private:
    void OnCompletion() override;

    CompletionQueue completion_queue_;
    absl::Mutex mu_;
    std::vector<absl::AnyInvocable<void()>> jobs_ ABSL_GUARDED_BY(mu_);
    bool queued_ ABSL_GUARDED_BY(mu_) = false;
    bool closed_ ABSL_GUARDED_BY(mu_) = false;
  };

  [[nodiscard]] Backend& backend() override { return backend_; }
  [[nodiscard]] grpc::CompletionQueue& queue() override { return *queue_; }
  [[nodiscard]] GatewayChannel& channel() override { return channel_; }
  void DestroyCall(GatewayCall::Id id) override;
  void RequestReadSlot(GatewayCall::Id id) override;
  void ReleaseReadSlot() override;
  [[nodiscard]] bool CancelReadSlotRequest(GatewayCall::Id id) override;
  absl::AnyInvocable<void()> MakeCallback(GatewayCall::Id id, void (GatewayCall::*method)()) override;

  void Run();
  void ContinueShutdown();

  Backend& backend_;
  GatewayChannel channel_;
  const std::unique_ptr<grpc::CompletionQueue> queue_;
  Inbox inbox_{*queue_};
  std::atomic<std::size_t> call_count_{0};  // Includes calls still in the inbox.
  GatewayCall::Id next_id_ = 1;             // Used on the HTTP server's thread only.

  // Used on the gateway's thread only.
  std::unordered_map<GatewayCall::Id, std::unique_ptr<GatewayCall>> calls_;
  std::optional<GatewayCall::Id> read_slot_holder_;
  std::deque<GatewayCall::Id> read_slot_waiters_;
  std::optional<std::chrono::steady_clock::time_point> cancel_at_;  // Set by Stop().
  bool shut_down_ = false;

  std::thread thread_;
};

}  // namespace cairn::kv::api
