#include "kv/client/tls.h"

#include <fmt/format.h>

#include <string_view>

#include "kv/client/tls_identity.h"
#include "kv/tls/dial_credentials.h"
#include "kv/tls/dial_protocol.h"
#include "kv/tls/identity.h"
#include "kv/tls/trust_store.h"
#include "raft/base/status.h"

namespace cairn::kv::client {
namespace {

absl::StatusOr<tls::ServerCheck> LoadServerCheck(const TlsOptions& options) {
  std::shared_ptr<const tls::TrustStore> store;  // Null: the system's.
  if (!options.ca_file.empty()) {
    CAIRN_ASSIGN_OR_RETURN(const std::string pem, tls::ReadTlsFile(options.ca_file));
    absl::StatusOr<tls::Certificates> authorities = tls::ParseCertificates(pem);
    if (!authorities.ok()) return Annotate(authorities.status(), options.ca_file);
    store = std::make_shared<const tls::TrustStore>(*std::move(authorities));
  }
  return tls::ServerCheck([store, skip = options.insecure_skip_verify, name = options.server_name](
                              const std::string& host, const std::string& chain_pem) -> absl::Status {
    if (skip) return absl::OkStatus();
    CAIRN_ASSIGN_OR_RETURN(const tls::Certificates chain, tls::ParseCertificates(chain_pem));
    const tls::TrustStore& trust = store != nullptr ? *store : tls::TrustStore::System();
    const tls::TrustVerdict verdict =
        trust.VerifyServer(tls::AsPresented(chain), name.empty() ? host : name, tls::VerifyMode::kHandshake);
    if (!verdict.rejection) return absl::OkStatus();
    return absl::PermissionDeniedError(
        fmt::format("the server's {}", MessageOf(verdict.rejection->ToStatus(*chain.front()))));
  });
}

absl::StatusOr<std::shared_ptr<const tls::Identity>> LoadClientIdentity(const TlsOptions& options) {
  if (options.cert_file.empty() != options.key_file.empty()) {
    return absl::InvalidArgumentError(
        fmt::format("{}{}: a client certificate and its key must be given together", options.cert_file,
                    options.key_file));
  }
  if (options.cert_file.empty()) return std::shared_ptr<const tls::Identity>();
  CAIRN_ASSIGN_OR_RETURN(const std::string certificate, tls::ReadTlsFile(options.cert_file));
  CAIRN_ASSIGN_OR_RETURN(const std::string key, tls::ReadTlsFile(options.key_file));
  CAIRN_ASSIGN_OR_RETURN(tls::Identity identity,
                         tls::Identity::Parse(options.cert_file, certificate, options.key_file, key));
  return std::make_shared<const tls::Identity>(std::move(identity));
}

}  // namespace

absl::StatusOr<TlsCredentials> LoadTls(const TlsOptions& options) {
  CAIRN_ASSIGN_OR_RETURN(std::shared_ptr<const tls::Identity> identity, LoadClientIdentity(options));
  CAIRN_ASSIGN_OR_RETURN(tls::ServerCheck check, LoadServerCheck(options));
  CAIRN_ASSIGN_OR_RETURN(const std::string carrier, tls::MakeProtocolCarrier({}));
  const tls::KeyPair own = identity != nullptr ? identity->ToKeyPair() : tls::KeyPair();
  CAIRN_ASSIGN_OR_RETURN(TlsCredentials credentials,
                         WithIdentity(tls::MakeDialCredentials(own, carrier, check), std::move(identity)));
  if (auto* const loaded = std::get_deleter<LoadedTls>(credentials)) loaded->check_server = std::move(check);
  return credentials;
}

std::optional<const tls::Identity*> IdentityOf(const TlsCredentials& credentials) {
  const LoadedTls* const loaded = std::get_deleter<LoadedTls>(credentials);
  return loaded != nullptr ? std::optional(loaded->identity.get()) : std::nullopt;
}

}  // namespace cairn::kv::client
