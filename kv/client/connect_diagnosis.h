#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/status/status.h>
#include <absl/synchronization/mutex.h>

#include <chrono>
#include <map>
#include <string>
#include <string_view>

#include "kv/client/endpoint.h"

namespace cairn::kv::client {

// The one cause that is no fault of the connection.
inline constexpr std::string_view kNotServingYet = "the member runs, but does not serve yet";

class Endpoints;

// Finds out why gRPC could not connect. Where a server accepted the connection and ended it, gRPC knows no
// more than that, so this connects once more to see the server's protocol and TLS alert. Thread-safe.
class ConnectDiagnosis {
 public:
  // The cause behind gRPC's `error`. Blocks for at most half a second, and for one endpoint once a second.
  std::string CauseOf(const Endpoint& endpoint, std::string_view error) ABSL_LOCKS_EXCLUDED(mu_);

 private:
  struct Finding {
    std::string cause;  // Empty: none was found.
    std::chrono::steady_clock::time_point valid_until;
  };

  absl::Mutex mu_;
  std::map<std::string, Finding> findings_ ABSL_GUARDED_BY(mu_);  // By the endpoint's name.
};

// Returns a hint for a connection failure whose `message` contains the cause.
std::string ConnectAdvice(std::string_view message);

// Adds the cause and a hint to a stream's `failure` if TLS keeps its endpoint from connecting. Otherwise
// returns it unchanged. Blocks like CauseOf().
absl::Status WithTlsCause(const Endpoints& endpoints, const absl::Status& failure);

}  // namespace cairn::kv::client
