#pragma once

#include <absl/synchronization/mutex.h>
#include <grpcpp/security/credentials.h>

#include <memory>
#include <set>
#include <string>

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

}  // namespace cairn::kv::node
