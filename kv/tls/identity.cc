#include "kv/tls/identity.h"

#include <fmt/format.h>
#include <openssl/err.h>

#include "raft/base/status.h"

namespace cairn::kv::tls {

absl::StatusOr<Identity> Identity::Parse(const std::string& certificate_file,
                                         std::string_view certificate_pem, const std::string& key_file,
                                         std::string_view key_pem) {
  absl::StatusOr<Certificates> chain = ParseCertificates(certificate_pem);
  if (!chain.ok()) return Annotate(chain.status(), certificate_file);
  absl::StatusOr<Owned<EVP_PKEY>> key = ParsePrivateKey(key_pem);
  if (!key.ok()) return Annotate(key.status(), key_file);
  if (X509_check_private_key(chain->front().get(), key->get()) != 1) {
    ERR_clear_error();
    return absl::InvalidArgumentError(
        fmt::format("{}: the key does not match the first certificate in {}", key_file, certificate_file));
  }
  Identity identity{.chain = *std::move(chain), .key = *std::move(key)};
  // The system's security level rejects short keys and weak signatures. gRPC would not name the file.
  const Owned<SSL_CTX> context(SSL_CTX_new(TLS_method()));
  if (context == nullptr || !identity.InstallIn(*context))
    return absl::InvalidArgumentError(fmt::format("{}: {}", certificate_file, TakeOpenSslError()));
  return identity;
}

bool Identity::InstallIn(SSL_CTX& context) const {
  bool usable = SSL_CTX_use_certificate(&context, chain.front().get()) == 1 &&
                SSL_CTX_use_PrivateKey(&context, key.get()) == 1;
  for (std::size_t i = 1; usable && i < chain.size(); ++i)
    usable = SSL_CTX_add1_chain_cert(&context, chain[i].get()) == 1;
  return usable;
}

}  // namespace cairn::kv::tls
