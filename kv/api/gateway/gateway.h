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

#include "kv/api/async/mailbox.h"
#include "kv/api/backend/backend.h"
#include "kv/api/gateway/gateway_call.h"
#include "kv/api/gateway/gateway_channel.h"
#include "kv/api/http/http_server.h"

namespace cairn::kv::api {

// etcd's JSON gateway: POST /v3/... with a message as JSON, and its answer as JSON.
//
// As etcd's, it is a client of its own server. So a request that comes this way meets every limit, waits,
// ends and is counted like any other, and no service knows of it; the price is that it is encoded twice. One
// thread polls the completion queue of these calls and converts; nothing waits on it, and the HTTP server's
// thread, which answers probes, converts nothing.
class Gateway final : public GatewayCall::Host {
 public:
  Gateway(Backend& backend, GatewayChannel::Connect connect);
  ~Gateway() override;  // Stops.

  // Of the HTTP server, on its thread. REQUIRES: IsGatewayPath(request.path).
  void Handle(const HttpRequest& request, HttpBody body, const HttpServer::Exchange& exchange);

  // Connects no more, so that the gRPC side may be shut down. REQUIRES: Backend::draining.
  void Close() { channel_.Close(); }

  // Gives the calls a moment to end by themselves, cancels the others, and joins; nobody answers what comes
  // then. REQUIRES: the gRPC side is drained, and the HTTP server is not stopped. May be called again.
  void Stop();

 private:
  class Inbox final : private Mail {
   public:
    explicit Inbox(grpc::CompletionQueue& queue) : mailbox_(queue) {}
    void Push(absl::AnyInvocable<void()> job);  // Any thread.
    void Close();

   private:
    void OnMail() override;

    Mailbox mailbox_;
    absl::Mutex mu_;
    std::vector<absl::AnyInvocable<void()>> jobs_ ABSL_GUARDED_BY(mu_);
    bool in_mailbox_ ABSL_GUARDED_BY(mu_) = false;
    bool closed_ ABSL_GUARDED_BY(mu_) = false;
  };

  [[nodiscard]] Backend& backend() override { return backend_; }
  [[nodiscard]] grpc::CompletionQueue& queue() override { return *queue_; }
  [[nodiscard]] GatewayChannel& channel() override { return channel_; }
  void Over(GatewayCall::Id id) override;
  void AwaitTurn(GatewayCall::Id id) override;
  void NextTurn() override;
  [[nodiscard]] bool LeaveTurns(GatewayCall::Id id) override;
  absl::AnyInvocable<void()> Wake(GatewayCall::Id id, void (GatewayCall::*method)()) override;

  void Run();
  void CheckEnd();

  Backend& backend_;
  GatewayChannel channel_;
  const std::unique_ptr<grpc::CompletionQueue> queue_;
  Inbox inbox_{*queue_};
  std::atomic<std::size_t> calls_in_all_{0};  // Those that wait in the inbox included.
  GatewayCall::Id next_id_ = 1;               // The HTTP server's thread's.

  // The thread's own.
  std::unordered_map<GatewayCall::Id, std::unique_ptr<GatewayCall>> calls_;
  std::optional<GatewayCall::Id> has_turn_;
  std::deque<GatewayCall::Id> await_turn_;
  std::optional<std::chrono::steady_clock::time_point> cancel_at_;  // Stopping.
  bool over_ = false;                                               // The queue is shut down.

  std::thread thread_;
};

}  // namespace cairn::kv::api
