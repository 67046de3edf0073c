#include "kv/node/peer_credentials.h"

#include "kv/tls/dial_credentials.h"
#include "kv/tls/dial_protocol.h"
#include "raft/base/status.h"

namespace cairn::kv::node {

absl::StatusOr<std::shared_ptr<PeerCredentials>> PeerCredentials::Make(
    std::shared_ptr<tls::CredentialsSource> source) {
  CAIRN_ASSIGN_OR_RETURN(const tls::Protocol protocol, tls::ProtocolOf(source->current()->policy()));
  CAIRN_ASSIGN_OR_RETURN(std::string carrier, tls::MakeProtocolCarrier(protocol));
  return std::shared_ptr<PeerCredentials>(new PeerCredentials(std::move(source), std::move(carrier)));
}

std::shared_ptr<grpc::ChannelCredentials> PeerCredentials::For(const raft::PeerUrl& url) {
  return tls::MakeDialCredentials(
      source_->current()->outbound(), protocol_carrier_,
      [self = shared_from_this(), url](const std::string& /*host*/, const std::string& chain_pem) {
        return self->Verify(url, chain_pem);
      });
}

absl::Status PeerCredentials::Verify(const raft::PeerUrl& url, std::string chain_pem) {
  absl::Status status;
  {
    // Under the lock, so that LostTrust() sees every certificate accepted with older credentials.
    const absl::MutexLock lock(&mu_);
    status = source_->current()->VerifyServer(chain_pem, url.host, tls::VerifyMode::kHandshake);
    if (status.ok() && accepted_.size() < kMaxAccepted) accepted_.emplace(url.host, std::move(chain_pem));
  }
  if (!status.ok()) source_->RecordFailure(url.host_and_port(), MessageOf(status));
  return status;
}

bool PeerCredentials::LostTrust() {
  const absl::MutexLock lock(&mu_);
  const std::shared_ptr<const tls::Credentials> current = source_->current();
  bool lost = accepted_.size() >= kMaxAccepted;  // Some were not recorded.
  for (const auto& [host, chain_pem] : accepted_) {
    lost = lost || !current->VerifyServer(chain_pem, host, tls::VerifyMode::kOpenConnection).ok();
  }
  if (lost) accepted_.clear();
  return lost;
}

}  // namespace cairn::kv::node
