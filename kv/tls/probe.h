#pragma once

#include <chrono>
#include <optional>
#include <string>

#include "kv/tls/identity.h"
#include "kv/tls/openssl.h"
#include "raft/base/unique_fd.h"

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

// For clients that connect without the gRPC library. A target is host:port or unix:path.

std::string HostOfTarget(const std::string& target);

// A connected, non-blocking socket; invalid if no address accepts it in time.
UniqueFd DialSocket(const std::string& target, std::chrono::steady_clock::time_point deadline);
// Waits for the events of poll(). False at the deadline.
[[nodiscard]] bool AwaitSocket(int socket, short events, std::chrono::steady_clock::time_point deadline);

// Uses memory buffers, because OpenSSL's own writes to a socket can raise SIGPIPE. It does NOT verify the
// server. `identity` may be null. Null on failure.
Owned<SSL> NewHttp2ClientSession(const Identity* identity);

}  // namespace cairn::kv::tls
