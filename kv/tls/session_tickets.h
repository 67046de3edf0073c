// Session resumption by stateless tickets, in TLS 1.2 (RFC 5077) and TLS 1.3.
#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/status/status.h>
#include <absl/synchronization/mutex.h>

#include <array>
#include <chrono>
#include <deque>
#include <functional>
#include <optional>

#include "kv/tls/openssl.h"
#include "kv/tls/pem.h"
#include "kv/tls/trust_store.h"

namespace cairn::kv::tls {

// Makes `context` issue tickets that no other context can decrypt. A session with a client certificate is
// resumed only if `is_trusted` accepts its chain again; otherwise the client gets a full handshake.
// `is_trusted` is called only during handshakes, on their threads.
absl::Status EnableSessionTickets(SSL_CTX& context, std::function<bool(const PresentedChain&)> is_trusted);

// To be called when a handshake receives the client's chain, which its ticket would have to hold.
void WithholdTicketIfTooLarge(SSL& session, const PresentedChain& chain);

// The certificates that the client sent in this handshake or in the one that it resumed, leaf first.
Certificates ClientChainOf(const SSL& session);

inline constexpr std::chrono::seconds kTicketLifetime = std::chrono::hours(24);

struct TicketKey {
  using Name = std::array<unsigned char, 16>;

  ~TicketKey();  // Erases the secrets.

  Name name = {};  // Public: each ticket begins with it.
  std::array<unsigned char, 32> cipher = {};
  std::array<unsigned char, 32> mac = {};
  std::chrono::steady_clock::time_point created;
};

// The random keys that protect session tickets. A leaked key reveals the TLS 1.2 traffic of its sessions, so
// each encrypts for one kTicketLifetime and is dropped when its last ticket has expired. Thread-safe.
class TicketKeys {
 public:
  // The key for a new ticket; nullopt if the random generator fails.
  std::optional<TicketKey> Current(std::chrono::steady_clock::time_point now);
  std::optional<TicketKey> Find(const TicketKey::Name& name, std::chrono::steady_clock::time_point now);

 private:
  void DropExpired(std::chrono::steady_clock::time_point now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  absl::Mutex mu_;
  std::deque<TicketKey> keys_ ABSL_GUARDED_BY(mu_);  // Oldest first.
};

}  // namespace cairn::kv::tls
