#pragma once

#include <absl/status/statusor.h>
#include <grpcpp/channel.h>

#include <atomic>
#include <chrono>
#include <memory>
#include <vector>

#include "cmd/cairn-bench/load/load_options.h"
#include "kv/client/endpoint.h"
#include "kv/client/endpoints.h"
#include "kv/client/login.h"

namespace cairn::bench {

// Opens `count` separate connections, round-robin over the endpoints, and waits until all are up.
absl::StatusOr<std::vector<std::shared_ptr<grpc::Channel>>> Connect(
    const std::vector<kv::client::Endpoint>& endpoints, int count);

// Returns the endpoints that --target selects. Fails if none matches.
absl::StatusOr<std::vector<kv::client::Endpoint>> SelectEndpoints(const LoadOptions& options);

// The auth token that all requests of a load carry. Thread-safe.
class LoadLogin {
 public:
  // Logs in. Null if the load has no user.
  static absl::StatusOr<std::unique_ptr<LoadLogin>> Open(const LoadOptions& options);

  // Blocks while a rejected token is replaced.
  void Attach(grpc::ClientContext& context);
  // Replaces the token if a request that was due at `start` found it stale. The request counts as failed.
  void OnError(const grpc::Status& status, kv::client::SteadyTime start);

 private:
  explicit LoadLogin(const LoadOptions& options)
      : endpoints_(options.endpoints, {.user = options.user, .password = options.password}),
        timeout_(options.timeout) {}

  kv::client::Login::Result Get() { return endpoints_.login().Get(0, timeout_); }

  kv::client::Endpoints endpoints_;
  const std::chrono::milliseconds timeout_;
  std::atomic<kv::client::SteadyTime> invalidated_at_{};
};

inline void AttachToken(LoadLogin* login, grpc::ClientContext& context) {
  if (login != nullptr) login->Attach(context);
}

}  // namespace cairn::bench
