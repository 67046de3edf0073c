#pragma once

#include <absl/status/statusor.h>

#include "kv/tls/openssl.h"
#include "kv/tls/policy.h"

namespace cairn::tls {

// A context with the policy's versions and cipher suites, ALPN and non-blocking modes; no certificates yet.
absl::StatusOr<Owned<SSL_CTX>> MakeServerContext(const Policy& policy);

}  // namespace cairn::tls
