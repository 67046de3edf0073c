#include "kv/tls/dial_credentials.h"

#include <grpcpp/security/tls_credentials_options.h>

#include <vector>

namespace cairn::kv::tls {
namespace {

namespace experimental = grpc::experimental;

class ServerCheckAdapter final : public experimental::ExternalCertificateVerifier {
 public:
  explicit ServerCheckAdapter(ServerCheck check) : check_(std::move(check)) {}

  bool Verify(experimental::TlsCustomVerificationCheckRequest* request,
              std::function<void(grpc::Status)> /*callback*/, grpc::Status* result) override {
    const grpc::string_ref host = request->target_name();
    const grpc::string_ref chain = request->peer_cert_full_chain();
    const absl::Status status = check_({host.begin(), host.end()}, {chain.begin(), chain.end()});
    *result = status.ok() ? grpc::Status::OK
                          : grpc::Status(grpc::StatusCode::UNAUTHENTICATED, std::string(status.message()));
    return true;  // Completed synchronously.
  }
  void Cancel(experimental::TlsCustomVerificationCheckRequest* /*request*/) override {}

 private:
  const ServerCheck check_;
};

}  // namespace

std::shared_ptr<grpc::ChannelCredentials> MakeDialCredentials(const KeyPair& own,
                                                              const std::string& protocol_carrier,
                                                              ServerCheck check) {
  experimental::TlsChannelCredentialsOptions options;
  std::vector<experimental::IdentityKeyCertPair> identity;
  if (!own.key.empty()) {
    identity.push_back({.private_key = own.key, .certificate_chain = own.certificate});
    options.watch_identity_key_cert_pairs();
  }
  options.set_certificate_provider(
      std::make_shared<experimental::StaticDataCertificateProvider>(protocol_carrier, identity));
  options.watch_root_certs();
  options.set_verify_server_certs(false);
  options.set_check_call_host(false);
  options.set_certificate_verifier(
      experimental::ExternalCertificateVerifier::Create<ServerCheckAdapter>(std::move(check)));
  return experimental::TlsCredentials(options);
}

}  // namespace cairn::kv::tls
