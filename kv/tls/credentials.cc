#include "kv/tls/credentials.h"

#include <absl/strings/escaping.h>
#include <fmt/format.h>
#include <openssl/err.h>

#include <algorithm>

#include "kv/tls/names.h"
#include "kv/tls/server_context.h"
#include "raft/base/sabotage.h"
#include "raft/base/status.h"

namespace cairn::tls {
namespace {

absl::Status Rejected(const X509& leaf, std::string_view why) {
  return absl::PermissionDeniedError(
      fmt::format("certificate with CN '{}': {}", absl::CEscape(CommonNameOf(leaf).substr(0, 64)), why));
}

// Go judges a leaf by its extended key usage alone, so certificates without digitalSignature work with etcd.
template <std::uint32_t kUsage>
int AcceptByExtendedUsage(int verified, X509_STORE_CTX* chain) {
  if (verified == 1) return 1;
  const bool usable =
      X509_STORE_CTX_get_error(chain) == X509_V_ERR_INVALID_PURPOSE &&
      X509_STORE_CTX_get_error_depth(chain) == 0 &&
      (X509_get_extended_key_usage(X509_STORE_CTX_get0_cert(chain)) & (kUsage | XKU_ANYEKU)) != 0;
  if (usable) X509_STORE_CTX_set_error(chain, X509_V_OK);
  return usable ? 1 : 0;
}

absl::Status Unusable(const std::string& path) {
  return absl::InvalidArgumentError(fmt::format("{}: {}", path, TakeOpenSslError()));
}

}  // namespace

absl::StatusOr<FileContents> ReadPolicyFiles(const Policy& policy) {
  FileContents files;
  for (const std::string& path : {policy.certificate_file, policy.key_file, policy.outbound_certificate_file,
                                  policy.outbound_key_file, policy.ca_file, policy.crl_file}) {
    if (path.empty()) continue;
    CAIRN_ASSIGN_OR_RETURN(files[path], ReadTlsFile(path));
  }
  return files;
}

absl::StatusOr<std::shared_ptr<const Credentials>> Credentials::Parse(const Policy& policy,
                                                                      const FileContents& files) {
  std::shared_ptr<Credentials> credentials(new Credentials(policy));
  CAIRN_ASSIGN_OR_RETURN(credentials->context_, MakeServerContext(policy));
  CAIRN_RETURN_IF_ERROR(credentials->LoadIdentities(files));
  CAIRN_RETURN_IF_ERROR(credentials->LoadTrust(files));
  return credentials;
}

absl::StatusOr<Certificates> Credentials::LoadCertificates(const FileContents& files,
                                                           const std::string& path) {
  absl::StatusOr<Certificates> certificates = ParseCertificates(files.at(path));
  if (!certificates.ok()) return Annotate(certificates.status(), path);
  for (const Owned<X509>& certificate : *certificates) {
    std::tm end{};
    if (ASN1_TIME_to_tm(X509_get0_notAfter(certificate.get()), &end) != 1) return Unusable(path);
    const std::time_t expiry = ::timegm(&end);
    std::time_t& first = expiries_.try_emplace(path, expiry).first->second;
    first = std::min(first, expiry);
  }
  return certificates;
}

absl::StatusOr<Credentials::Identity> Credentials::LoadIdentity(const FileContents& files,
                                                                const std::string& certificate_file,
                                                                const std::string& key_file) {
  CAIRN_ASSIGN_OR_RETURN(Certificates chain, LoadCertificates(files, certificate_file));
  absl::StatusOr<Owned<EVP_PKEY>> key = ParsePrivateKey(files.at(key_file));
  if (!key.ok()) return Annotate(key.status(), key_file);
  if (X509_check_private_key(chain.front().get(), key->get()) != 1) {
    ERR_clear_error();
    return absl::InvalidArgumentError(
        fmt::format("the key in {} does not match the first certificate in {}", key_file, certificate_file));
  }
  return Identity{.chain = std::move(chain), .key = *std::move(key)};
}

absl::Status Credentials::LoadIdentities(const FileContents& files) {
  Identity identity;
  if (!policy_.certificate_file.empty()) {
    CAIRN_ASSIGN_OR_RETURN(identity, LoadIdentity(files, policy_.certificate_file, policy_.key_file));
    bool usable = SSL_CTX_use_certificate(context_.get(), identity.chain.front().get()) == 1 &&
                  SSL_CTX_use_PrivateKey(context_.get(), identity.key.get()) == 1;
    for (std::size_t i = 1; usable && i < identity.chain.size(); ++i) {
      usable = SSL_CTX_add1_chain_cert(context_.get(), identity.chain[i].get()) == 1;
    }
    if (!usable) return Unusable(policy_.certificate_file);
  }
  if (!policy_.outbound_certificate_file.empty()) {
    CAIRN_ASSIGN_OR_RETURN(identity,
                           LoadIdentity(files, policy_.outbound_certificate_file, policy_.outbound_key_file));
  }
  for (const Owned<X509>& certificate : identity.chain) outbound_.certificate += ToPem(*certificate);
  if (identity.key != nullptr) outbound_.key = ToPem(*identity.key);
  return absl::OkStatus();
}

absl::Status Credentials::LoadTrust(const FileContents& files) {
  if (!policy_.crl_file.empty()) {
    auto lists = ParseRevocationLists(files.at(policy_.crl_file));
    if (!lists.ok()) return Annotate(lists.status(), policy_.crl_file);
    revocation_lists_ = *std::move(lists);
  }
  if (policy_.ca_file.empty()) {
    SSL_CTX_set_default_verify_dir(context_.get());
    return absl::OkStatus();
  }
  CAIRN_ASSIGN_OR_RETURN(const Certificates authorities, LoadCertificates(files, policy_.ca_file));
  for (const Owned<X509>& authority : authorities) {
    if (X509_STORE_add_cert(SSL_CTX_get_cert_store(context_.get()), authority.get()) != 1 ||
        SSL_CTX_add_client_CA(context_.get(), authority.get()) != 1) {
      return Unusable(policy_.ca_file);
    }
  }
  const int required = Sabotaged("tls-certificate-optional") ? 0 : SSL_VERIFY_FAIL_IF_NO_PEER_CERT;
  SSL_CTX_set_verify(context_.get(), SSL_VERIFY_PEER | required, nullptr);
  SSL_CTX_set_cert_verify_callback(context_.get(), &VerifyInHandshake, this);
  return absl::OkStatus();
}

Owned<SSL> Credentials::NewServerSession(HandshakeState& state) const {
  Owned<SSL> session(SSL_new(context_.get()));
  if (session == nullptr || SSL_set_app_data(session.get(), &state) != 1) return nullptr;
  SSL_set_accept_state(session.get());
  return session;
}

int Credentials::VerifyInHandshake(X509_STORE_CTX* chain, void* credentials) {
  const auto* const session =
      static_cast<SSL*>(X509_STORE_CTX_get_ex_data(chain, SSL_get_ex_data_X509_STORE_CTX_idx()));
  absl::Status& rejection = static_cast<HandshakeState*>(SSL_get_app_data(session))->rejection;
  rejection = static_cast<const Credentials*>(credentials)->Verify(chain, Side::kClient);
  return rejection.ok() ? 1 : 0;
}

absl::Status Credentials::RecheckClient(const SSL& session) const {
  X509* const leaf = SSL_get0_peer_certificate(&session);
  if (leaf == nullptr || Sabotaged("tls-keep-revoked-connections")) return absl::OkStatus();
  return VerifyChain(leaf, SSL_get_peer_cert_chain(&session), Side::kClient, Check::kOpenConnection);
}

absl::Status Credentials::VerifyServer(std::string_view chain_pem, const std::string& host,
                                       Check check) const {
  if (policy_.self_signed) return absl::OkStatus();
  CAIRN_ASSIGN_OR_RETURN(const Certificates chain, ParseCertificates(chain_pem));
  const Owned<STACK_OF(X509)> others(sk_X509_new_null());
  for (const Owned<X509>& certificate : chain) sk_X509_push(others.get(), certificate.get());
  CAIRN_RETURN_IF_ERROR(VerifyChain(chain.front().get(), others.get(), Side::kServer, check));
  if (NamesHost(*chain.front(), host) || Sabotaged("tls-any-server-name")) return absl::OkStatus();
  return Rejected(*chain.front(), "no subject alternative name matches " + host);
}

absl::Status Credentials::VerifyChain(X509* leaf, STACK_OF(X509) * others, Side side, Check check) const {
  const Owned<X509_STORE_CTX> chain(X509_STORE_CTX_new());
  if (chain == nullptr ||
      X509_STORE_CTX_init(chain.get(), SSL_CTX_get_cert_store(context_.get()), leaf, others) != 1 ||
      X509_STORE_CTX_set_default(chain.get(), side == Side::kClient ? "ssl_client" : "ssl_server") != 1) {
    return absl::InternalError(TakeOpenSslError());
  }
  X509_VERIFY_PARAM_set_auth_level(X509_STORE_CTX_get0_param(chain.get()),
                                   SSL_CTX_get_security_level(context_.get()));
  if (check == Check::kOpenConnection) X509_STORE_CTX_set_flags(chain.get(), X509_V_FLAG_NO_CHECK_TIME);
  absl::Status status = Verify(chain.get(), side);
  ERR_clear_error();  // Left over, an error would fail another connection of this thread.
  return status;
}

absl::Status Credentials::Verify(X509_STORE_CTX* chain, Side side) const {
  X509& leaf = *X509_STORE_CTX_get0_cert(chain);
  // As in Go, an intermediate in the CA file is trusted without its root.
  X509_STORE_CTX_set_flags(chain, X509_V_FLAG_PARTIAL_CHAIN);
  X509_STORE_CTX_set_verify_cb(chain, side == Side::kClient ? &AcceptByExtendedUsage<XKU_SSL_CLIENT>
                                                            : &AcceptByExtendedUsage<XKU_SSL_SERVER>);
  if (X509_verify_cert(chain) != 1 && !Sabotaged("tls-trust-any-chain")) {
    return Rejected(leaf, X509_verify_cert_error_string(X509_STORE_CTX_get_error(chain)));
  }
  if (IsRevoked(X509_STORE_CTX_get0_chain(chain))) {
    X509_STORE_CTX_set_error(chain, X509_V_ERR_CERT_REVOKED);
    return Rejected(leaf, "revoked by " + policy_.crl_file);
  }
  // Where members dial with a second certificate, the allowed names are that one's.
  const bool restricted = side == Side::kClient || policy_.outbound_certificate_file.empty();
  if (restricted && !HasAllowedName(leaf)) {
    X509_STORE_CTX_set_error(chain, X509_V_ERR_CERT_REJECTED);
    return Rejected(leaf, "it has none of the allowed names");
  }
  return absl::OkStatus();
}

// By serial number alone, as etcd: the operator vouches for the file, and a list past its date still revokes.
bool Credentials::IsRevoked(STACK_OF(X509) * verified) const {
  if (Sabotaged("tls-ignore-revocation")) return false;
  for (int i = 0; i < sk_X509_num(verified); ++i) {
    X509* const certificate = sk_X509_value(verified, i);
    if (i > 0 && X509_self_signed(certificate, 0) == 1) continue;
    for (const Owned<X509_CRL>& list : revocation_lists_) {
      X509_REVOKED* entry = nullptr;
      if (X509_CRL_get0_by_serial(list.get(), &entry, X509_get0_serialNumber(certificate)) == 1) return true;
    }
  }
  return false;
}

bool Credentials::HasAllowedName(X509& leaf) const {
  if (policy_.allowed_common_names.empty() && policy_.allowed_hosts.empty()) return true;
  if (Sabotaged("tls-ignore-allowed-names")) return true;
  return std::ranges::count(policy_.allowed_common_names, CommonNameOf(leaf)) > 0 ||
         std::ranges::any_of(policy_.allowed_hosts,
                             [&](const std::string& host) { return NamesHost(leaf, host); });
}

}  // namespace cairn::tls
