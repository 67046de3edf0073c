#pragma once

#include <absl/status/statusor.h>
#include <openssl/ssl.h>

#include <string>
#include <vector>

#include "kv/tls/policy.h"

namespace cairn::kv::tls {

// The TLS versions and cipher suites that a handshake may use, in OpenSSL's terms. The defaults are Go's.
struct Protocol {
  int min_version = TLS1_2_VERSION;
  int max_version = TLS1_3_VERSION;
  std::string ciphers =  // For TLS 1.2; never empty.
      "ECDHE+AESGCM:ECDHE+CHACHA20:ECDHE-ECDSA-AES128-SHA:ECDHE-RSA-AES128-SHA:ECDHE-ECDSA-AES256-SHA:"
      "ECDHE-RSA-AES256-SHA";
};

// Skips weak suites. InvalidArgument for an unknown one, or if nothing usable is left.
absl::StatusOr<Protocol> ProtocolOf(const Policy& policy);

// RC4 and 3DES, which etcd accepts in its list.
bool IsWeakCipherSuite(const std::string& suite);

}  // namespace cairn::kv::tls
