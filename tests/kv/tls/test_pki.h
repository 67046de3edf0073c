#pragma once

#include <openssl/pem.h>

#include <fstream>

#include "kv/tls/issue.h"
#include "kv/tls/source.h"
#include "tests/kv/store/temp_directory.h"

namespace cairn::kv::tls {

inline KeyPair NewAuthority(const KeyPair* parent = nullptr) {
  return IssueCertificate(
             {.common_name = parent ? "intermediate" : "test CA", .use = CertificateRequest::Use::kAuthority},
             parent)
      .value();
}

// A CA and a server's files in a temporary directory, with the policy that names them.
struct TestPki {
  TestPki() {
    const KeyPair server = Issue("server");
    policy.certificate_file = Write("server.crt", server.certificate);
    policy.key_file = Write("server.key", server.key);
    policy.ca_file = Write("ca.crt", authority.certificate);
    policy.crl_file = Revoke(Issue("unused"));
  }

  [[nodiscard]] KeyPair Issue(const std::string& name, const std::string& host = "127.0.0.1",
                              int days = 1) const {
    return IssueCertificate({.common_name = name, .hosts = {host}, .days = days}, &authority).value();
  }

  std::string Write(const std::string& name, const std::string& content) const {
    std::string path = std::string(directory.path()) + "/" + name;
    std::ofstream(path, std::ios::binary) << content;
    return path;
  }

  // Replaces the revocation list, which is in DER form.
  std::string Revoke(const KeyPair& pair) const {
    const Certificates revoked = ParseCertificates(pair.certificate).value();
    const Owned<X509_CRL> list(X509_CRL_new());
    X509_REVOKED* const entry = X509_REVOKED_new();
    X509_REVOKED_set_serialNumber(entry, X509_get_serialNumber(revoked[0].get()));
    X509_REVOKED_set_revocationDate(entry, X509_getm_notBefore(revoked[0].get()));
    X509_CRL_add0_revoked(list.get(), entry);
    X509_CRL_set_issuer_name(list.get(), X509_get_issuer_name(revoked[0].get()));
    X509_CRL_set1_lastUpdate(list.get(), X509_get0_notBefore(revoked[0].get()));
    X509_CRL_sign(list.get(), ParsePrivateKey(authority.key)->get(), EVP_sha256());
    std::string der(static_cast<std::size_t>(i2d_X509_CRL(list.get(), nullptr)), '\0');
    auto* out = reinterpret_cast<unsigned char*>(der.data());
    i2d_X509_CRL(list.get(), &out);
    return Write("crl", der);
  }

  kv::test::TempDirectory directory;
  KeyPair authority = NewAuthority();
  Policy policy;
};

}  // namespace cairn::kv::tls
