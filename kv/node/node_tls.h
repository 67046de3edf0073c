#pragma once

#include <absl/status/statusor.h>

#include <chrono>
#include <memory>

#include "kv/config/settings.h"
#include "kv/node/peer_credentials.h"
#include "kv/tls/source.h"

namespace cairn::kv::node {

// A member's TLS credentials: loads and reloads them, and logs failures and approaching expiry. Not
// thread-safe, but the objects that it returns are.
class NodeTls {
 public:
  // Reads the files, after making the self-signed ones that are missing or about to expire.
  static absl::StatusOr<NodeTls> Open(const Settings& settings);

  // Null where the port has no TLS flags.
  [[nodiscard]] const std::shared_ptr<tls::CredentialsSource>& client() const { return client_; }
  [[nodiscard]] const std::shared_ptr<tls::CredentialsSource>& peer() const { return peer_; }
  [[nodiscard]] raft::TlsCredentialsFor outbound() const;

  // For the connections to a followed etcd. Null without TLS, and outside a takeover.
  [[nodiscard]] const std::shared_ptr<tls::CredentialsSource>& etcd() const { return etcd_; }
  absl::Status OpenEtcd(const Settings& settings);  // REQUIRES: settings.follow.
  void CloseEtcd() { etcd_.reset(); }

  // Reloads changed files. Returns true if outgoing peer connections must be redialled.
  [[nodiscard]] bool Step(std::chrono::steady_clock::time_point now);

 private:
  std::shared_ptr<tls::CredentialsSource> client_;
  std::shared_ptr<tls::CredentialsSource> peer_;
  std::shared_ptr<tls::CredentialsSource> etcd_;
  std::shared_ptr<PeerCredentials> outbound_;
  std::chrono::steady_clock::time_point reload_at_;
  std::chrono::steady_clock::time_point warn_at_;
};

}  // namespace cairn::kv::node
