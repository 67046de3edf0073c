#pragma once

#include <grpcpp/client_context.h>

#include <cstdint>
#include <string>

#include "jepsen/workload/load_client.h"

namespace cairn::jepsen {

// A user of the auth workload. Its role has the same name.
struct AuthAccount {
  std::string user = {};
  std::int64_t generation = 0;  // Counts password changes.

  std::string key() const { return "auth/" + user; }
  std::string password() const { return "password-" + std::to_string(generation); }
  nlohmann::json fields() const { return {{"user", user}, {"generation", generation}}; }
};

// Acts as a restricted user. It bypasses the client library's login and retries, so that each recorded
// operation is one attempt with a known token. Not thread-safe.
class RestrictedClient {
 public:
  // One login, get, put or short watch. A token is used until it is rejected, even if `current` has changed.
  absl::Status Step(LoadClient& client, const AuthAccount& current);

 private:
  using Send = absl::FunctionRef<grpc::Status(grpc::ClientContext& context, Operation& operation)>;

  absl::Status LogIn(LoadClient& client);
  absl::Status Get(LoadClient& client);
  absl::Status Put(LoadClient& client);
  void Watch(LoadClient& client) const;
  absl::Status Attempt(LoadClient& client, Effect effect, std::string f, Send send);

  AuthAccount account_;  // As of the last login.
  std::string token_;
  std::int64_t puts_ = 0;
};

}  // namespace cairn::jepsen
