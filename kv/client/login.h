#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>
#include <grpcpp/client_context.h>

#include <chrono>
#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "kv/client/server_error.h"

namespace cairn::kv::client {

class Endpoints;

// The auth token of one client. One caller logs in, and concurrent callers wait for it. Thread-safe.
class Login {
 public:
  // Shared by the calls that send it. Empty text: authentication was not enabled.
  using Token = std::shared_ptr<const std::string>;
  struct Result {
    grpc::Status status = {};
    Token token = nullptr;  // Null on failure, and if the client has no user.
  };

  // `endpoints` must outlive it. With an empty `user` or with a `fixed_token` it never logs in.
  Login(Endpoints& endpoints, std::string user, std::string password, std::string fixed_token = {})
      : endpoints_(endpoints),
        user_(std::move(user)),
        password_(std::move(password)),
        fixed_token_(std::move(fixed_token)) {}

  // The cached token, or else a new one, for which `endpoint` is tried first.
  Result Get(std::size_t endpoint, std::chrono::milliseconds timeout) ABSL_LOCKS_EXCLUDED(mu_);
  // The token that Get() would return at once, or null.
  Token cached() ABSL_LOCKS_EXCLUDED(mu_);
  // Does nothing if another caller has already replaced the token.
  void Invalidate(const Token& token) ABSL_LOCKS_EXCLUDED(mu_);

  [[nodiscard]] bool has_fixed_token() const { return !fixed_token_.empty(); }

 private:
  Result Authenticate(std::size_t first, std::chrono::system_clock::time_point deadline);
  Result AuthenticateAt(std::size_t endpoint, std::chrono::system_clock::time_point deadline) const;

  Endpoints& endpoints_;
  const std::string user_;
  const std::string password_;
  const std::string fixed_token_;
  absl::Mutex mu_;
  Result last_ ABSL_GUARDED_BY(mu_);
  std::uint64_t finished_ ABSL_GUARDED_BY(mu_) = 0;  // Counts logins, failed ones too.
  bool in_flight_ ABSL_GUARDED_BY(mu_) = false;
  // Endpoints at which a login timed out since the last one that succeeded. Only the login in flight uses it.
  std::set<std::size_t> unresponsive_;
};

// Puts the token on the successive attempts of one call or stream, and bounds their logins. Not thread-safe.
class CallToken {
 public:
  static constexpr int kMaxRefreshes = 5;

  explicit CallToken(Login& login) : login_(login) {}  // `login` must outlive it.

  // Blocks up to `timeout` if it has to log in. After an error the request must not be sent.
  grpc::Status Attach(std::size_t endpoint, std::chrono::milliseconds timeout, grpc::ClientContext& context);
  // Invalidates the token last attached. Returns whether to retry.
  bool Refresh();
  // The same, if a new token can cure `error`.
  bool MaybeRefresh(ServerError error);
  // After MaybeRefresh() declined: whether the login works, but its tokens are rejected. Another member, or
  // this one after a pause, may accept the next.
  [[nodiscard]] bool IsNewTokenRejected(ServerError error) const;
  // The server accepted the token, so the count of refreshes starts over.
  void Accepted() { refreshes_ = 0; }

  [[nodiscard]] bool refreshed() const { return refreshes_ > 0; }

 private:
  Login& login_;
  Login::Token token_;
  int refreshes_ = 0;
};

}  // namespace cairn::kv::client
