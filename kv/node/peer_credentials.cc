#include "kv/node/peer_credentials.h"

#include <grpcpp/security/tls_credentials_options.h>

#include "raft/base/status.h"

namespace cairn::node {

class PeerCredentials::Verifier final : public grpc::experimental::ExternalCertificateVerifier {
 public:
  Verifier(std::shared_ptr<PeerCredentials> owner, raft::PeerUrl url)
      : owner_(std::move(owner)), url_(std::move(url)) {}

  bool Verify(grpc::experimental::TlsCustomVerificationCheckRequest* request,
              std::function<void(grpc::Status)> /*callback*/, grpc::Status* result) override {
    const grpc::string_ref chain = request->peer_cert_full_chain();
    const absl::Status status = owner_->Verify(url_, std::string(chain.begin(), chain.end()));
    *result = status.ok() ? grpc::Status::OK
                          : grpc::Status(grpc::StatusCode::UNAUTHENTICATED, std::string(status.message()));
    return true;  // Decided here, without the callback.
  }
  void Cancel(grpc::experimental::TlsCustomVerificationCheckRequest* /*request*/) override {}

 private:
  const std::shared_ptr<PeerCredentials> owner_;
  const raft::PeerUrl url_;
};

std::shared_ptr<grpc::ChannelCredentials> PeerCredentials::For(const raft::PeerUrl& url) {
  namespace ex = grpc::experimental;
  const tls::KeyPair own = source_->current()->outbound();
  ex::TlsChannelCredentialsOptions options;
  if (!own.key.empty()) {
    // These roots verify nothing; without any, gRPC would load the system's for each channel.
    options.set_certificate_provider(std::make_shared<ex::StaticDataCertificateProvider>(
        own.certificate, std::vector<ex::IdentityKeyCertPair>{{own.key, own.certificate}}));
    options.watch_root_certs();
    options.watch_identity_key_cert_pairs();
  }
  // The verifier does all of it, so that it can log the cause and apply revocation lists.
  options.set_verify_server_certs(false);
  options.set_check_call_host(false);
  options.set_certificate_verifier(
      ex::ExternalCertificateVerifier::Create<Verifier>(shared_from_this(), url));
  return ex::TlsCredentials(options);
}

absl::Status PeerCredentials::Verify(const raft::PeerUrl& url, std::string chain_pem) {
  absl::Status status;
  {
    // Under the lock, so that LostTrust() sees every certificate accepted with older credentials.
    const absl::MutexLock lock(&mu_);
    status = source_->current()->VerifyServer(chain_pem, url.host, tls::Check::kHandshake);
    if (status.ok() && accepted_.size() < kMaxAccepted) accepted_.emplace(url.host, std::move(chain_pem));
  }
  if (!status.ok()) source_->NoteFailure(url.host_and_port(), MessageOf(status));
  return status;
}

bool PeerCredentials::LostTrust() {
  const absl::MutexLock lock(&mu_);
  const std::shared_ptr<const tls::Credentials> current = source_->current();
  bool lost = accepted_.size() >= kMaxAccepted;  // Some were not recorded.
  for (const auto& [host, chain_pem] : accepted_) {
    lost = lost || !current->VerifyServer(chain_pem, host, tls::Check::kOpenConnection).ok();
  }
  if (lost) accepted_.clear();
  return lost;
}

}  // namespace cairn::node
