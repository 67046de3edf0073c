#pragma once

#include <chrono>
#include <optional>
#include <string>

#include "kv/tls/identity.h"

namespace cairn::tls {

// What a server did on a connection that was made only to see why another one failed. gRPC does not report
// TLS alerts. A probe verifies nothing, and sends no more than the HTTP/2 preface.
struct ProbeResult {
  bool speaks_tls = false;
  bool requested_certificate = false;
  bool handshake_completed = false;  // In TLS 1.3 the server decides on our certificate after this.
  bool responded = false;            // To the preface.
  bool closed = false;               // By the server, before the deadline.
  std::optional<int> alert;          // Received, as an SSL_AD_ code.
};

// `target` is host:port or unix:path. Both block until `deadline` at most, apart from resolving a name.
// `identity` may be null.
ProbeResult ProbeWithTls(const std::string& target, const Identity* identity,
                         std::chrono::steady_clock::time_point deadline);
// Whether the server responds to the preface in plaintext.
bool RespondsInPlaintext(const std::string& target, std::chrono::steady_clock::time_point deadline);

}  // namespace cairn::tls
