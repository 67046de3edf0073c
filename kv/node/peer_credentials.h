#pragma once

#include <absl/synchronization/mutex.h>
#include <grpcpp/security/credentials.h>

#include <memory>
#include <set>
#include <string>

#include "kv/tls/source.h"
#include "raft/transport/peer_url.h"

namespace cairn::node {

// TLS for connections to other members. gRPC runs the handshake; the certificate is verified by the same code
// as on our listeners. Thread-safe. Shared with the channels made from it.
class PeerCredentials : public std::enable_shared_from_this<PeerCredentials> {
 public:
  explicit PeerCredentials(std::shared_ptr<tls::Source> source) : source_(std::move(source)) {}

  // Presents the certificate that is in force now.
  std::shared_ptr<grpc::ChannelCredentials> For(const raft::PeerUrl& url);
  // After a reload: whether a member that was accepted before is now rejected. If so the caller redials all.
  [[nodiscard]] bool LostTrust();

 private:
  class Verifier;
  static constexpr std::size_t kMaxAccepted = 256;

  absl::Status Verify(const raft::PeerUrl& url, std::string chain_pem);

  const std::shared_ptr<tls::Source> source_;
  absl::Mutex mu_;
  // Hosts with the certificate chains that they have presented.
  std::set<std::pair<std::string, std::string>> accepted_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::node
