#pragma once

#include <chrono>
#include <optional>
#include <string>

#include "kv/tls/identity.h"

namespace cairn::kv::tls {

// The result of a diagnostic connection, made to explain a failed one because gRPC does not report TLS
// alerts. A probe verifies nothing and sends only the HTTP/2 preface.
struct ProbeResult {
  bool speaks_tls = false;
  bool requested_certificate = false;
  bool handshake_completed = false;  // In TLS 1.3 the server verifies the client certificate after this.
  bool responded = false;            // The server responded to the preface.
  bool going_away = false;           // The server's response was a GOAWAY frame.
  bool closed = false;               // The server closed the connection before the deadline.
  std::optional<int> alert;          // The SSL_AD_ code of a received alert.
};

// `target` is host:port or unix:path. All block until `deadline` at most, apart from resolving a name.
// `identity` may be null.
ProbeResult ProbeWithTls(const std::string& target, const Identity* identity,
                         std::chrono::steady_clock::time_point deadline);
// The first bytes that the server sends after the preface in plaintext; empty if there are none.
std::string PlaintextResponse(const std::string& target, std::chrono::steady_clock::time_point deadline);
// Whether the server responds to the preface in plaintext.
bool RespondsInPlaintext(const std::string& target, std::chrono::steady_clock::time_point deadline);
// Whether that response is a GOAWAY frame.
bool GoesAwayInPlaintext(const std::string& target, std::chrono::steady_clock::time_point deadline);

}  // namespace cairn::kv::tls
