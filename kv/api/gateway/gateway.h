#pragma once

#include <chrono>
#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>

#include "kv/api/gateway/gateway_call.h"
#include "kv/api/protocol/methods.h"

namespace cairn::kv::api {

// etcd's JSON gateway: POST /v3/... with JSON requests and responses, or the same over a WebSocket. Its calls
// reach the handlers like those of gRPC. They have a poller of their own, so that converting a large message
// delays neither gRPC clients nor probes.
class Gateway final : private GatewayCall::Host {
 public:
  explicit Gateway(Poller& poller) : poller_(poller) {}

  // Called on the HTTP server's thread. REQUIRES: IsGatewayPath(request.path).
  void Handle(const HttpRequest& request, HttpBody body, const HttpExchange& exchange);

  // Ends the remaining calls. REQUIRES: Backend::stopping, which rejects new ones.
  void Stop();

 private:
  [[nodiscard]] Poller& poller() override { return poller_; }
  void DestroyCall(GatewayCall::Id id) override;
  void Post(GatewayCall::Id id, absl::AnyInvocable<void(GatewayCall&)> job) override;

  Poller& poller_;
  const std::shared_ptr<EventLoop::Inbox> inbox_ = poller_.loop().inbox();
  GatewayCall::Id next_id_ = 1;  // Used on the HTTP server's thread only.
  std::unordered_map<GatewayCall::Id, std::unique_ptr<GatewayCall>> calls_;  // On the poller's only.
};

// Whether `path` is below one of the gateway's equivalent prefixes: /v3, /v3beta and /v3alpha.

[[nodiscard]] bool IsGatewayPath(std::string_view path);

// The RPC served at `path`, or null.
const Method* FindGatewayMethod(const MethodTable& methods, std::string_view path);

}  // namespace cairn::kv::api
