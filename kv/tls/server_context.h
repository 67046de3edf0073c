#pragma once

#include <absl/status/statusor.h>

#include "kv/tls/openssl.h"
#include "kv/tls/policy.h"

namespace cairn::kv::tls {

// Per-connection state for the handshake callbacks, stored as the SSL object's application data.
struct HandshakeState {
  bool serves_http = true;
  bool prefers_http2 = false;
  absl::Status rejection = absl::OkStatus();  // Why the client's certificate was rejected.
};

// A context with the policy's versions and cipher suites, ALPN and non-blocking modes; no certificates yet.
absl::StatusOr<Owned<SSL_CTX>> MakeServerContext(const Policy& policy);

}  // namespace cairn::kv::tls
