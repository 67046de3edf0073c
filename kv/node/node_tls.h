#pragma once

#include <absl/status/statusor.h>
#include <absl/synchronization/mutex.h>
#include <grpcpp/security/credentials.h>

#include <chrono>
#include <memory>
#include <set>
#include <string>

#include "kv/config/settings.h"
#include "kv/tls/source.h"
#include "raft/transport/peer_url.h"

namespace cairn::kv::node {

// TLS for connections to other members. gRPC runs the handshake, with the versions, cipher suites and
// verifier of our listeners. Thread-safe. Shared with the channels made from it.
class PeerCredentials : public std::enable_shared_from_this<PeerCredentials> {
 public:
  static absl::StatusOr<std::shared_ptr<PeerCredentials>> Make(
      std::shared_ptr<tls::CredentialsSource> source);

  // Returns credentials that present the current certificate.
  std::shared_ptr<grpc::ChannelCredentials> For(const raft::PeerUrl& url);
  // After a reload: whether a member that was accepted before is now rejected. If so the caller redials all.
  [[nodiscard]] bool LostTrust();

 private:
  static constexpr std::size_t kMaxAccepted = 256;

  PeerCredentials(std::shared_ptr<tls::CredentialsSource> source, std::string protocol_carrier)
      : source_(std::move(source)), protocol_carrier_(std::move(protocol_carrier)) {}

  absl::Status Verify(const raft::PeerUrl& url, std::string chain_pem);

  const std::shared_ptr<tls::CredentialsSource> source_;
  const std::string protocol_carrier_;
  absl::Mutex mu_;
  // Hosts with the certificate chains that they have presented.
  std::set<std::pair<std::string, std::string>> accepted_ ABSL_GUARDED_BY(mu_);
};

// A member's TLS credentials: loads and reloads them, and logs failures and approaching expiry. Not
// thread-safe, but the objects that it returns are.
class NodeTls {
 public:
  // Reads the files, after making the self-signed ones that are missing or about to expire.
  static absl::StatusOr<NodeTls> Open(const Settings& settings);

  // Makes those again, and presents them at once. REQUIRES: no Node runs.
  absl::Status RenewSelfSigned(const Settings& settings);

  // Null where the port has no TLS flags.
  [[nodiscard]] const std::shared_ptr<tls::CredentialsSource>& client() const { return client_; }
  [[nodiscard]] const std::shared_ptr<tls::CredentialsSource>& peer() const { return peer_; }
  [[nodiscard]] raft::TlsCredentialsFor outbound() const;

  // For a feature's connections to another cluster, so that those files are reloaded too. May be null.
  [[nodiscard]] const std::shared_ptr<tls::CredentialsSource>& other() const { return other_; }
  absl::Status OpenOther(const std::string& name, const tls::Policy& policy);
  void CloseOther() { other_.reset(); }

  // Reloads changed files. Returns true if outgoing peer connections must be redialled.
  [[nodiscard]] bool Step(std::chrono::steady_clock::time_point now);

 private:
  std::shared_ptr<tls::CredentialsSource> client_;
  std::shared_ptr<tls::CredentialsSource> peer_;
  std::shared_ptr<tls::CredentialsSource> other_;
  std::shared_ptr<PeerCredentials> outbound_;
  std::chrono::steady_clock::time_point reload_at_;
  std::chrono::steady_clock::time_point warn_at_;
};

// Whether both ports trust one CA, and no name tells the members' certificates from the clients'.
bool ClientsMayPassAsPeers(const Settings& settings);

}  // namespace cairn::kv::node
