// Certificate files, keys and revocation lists, the names in a certificate, and the hosts file.

#include <tuple>

#include "kv/tls/address_lookup.h"
#include "kv/tls/path.h"
#include "kv/tls/trust_store.h"
#include "raft/base/assert.h"
#include "tests/fuzz/target.h"

namespace cairn::fuzz {
namespace {

bool RunPemText(std::string_view bytes) {
  kv::tls::NamesInHostsFile(bytes, "127.0.0.1");
  kv::tls::NamesInDnsResponse(bytes);
  kv::tls::ParsePrivateKey(bytes).IgnoreError();
  kv::tls::ParseRevocationLists(bytes).IgnoreError();
  const absl::StatusOr<kv::tls::Certificates> certificates = kv::tls::ParseCertificates(bytes);
  if (!certificates.ok()) return false;
  const kv::tls::PresentedChain presented = kv::tls::AsPresented(*certificates);
  kv::tls::Certificates trusted;
  X509_up_ref(presented.back());
  trusted.emplace_back(presented.back());
  std::ignore = kv::tls::TrustStore(std::move(trusted))
                    .VerifyServer(presented, "a.test", kv::tls::VerifyMode::kOpenConnection);
  // A mutated signature ends the verification before names are compared.
  if (const auto constraints = kv::tls::NameConstraints::Of(*presented.back()))
    std::ignore = constraints->Permit(kv::tls::AlternativeNamesOf(*presented.front()));
  const auto with_mark = kv::tls::ParseCertificates("\xEF\xBB\xBF" + std::string(bytes) + "\r\n");
  CAIRN_ASSERT(with_mark.ok() && with_mark->size() == certificates->size(),
               "a byte order mark changes the result");
  return true;
}

std::vector<std::string> PemTextSeeds() {
  const std::string certificate = R"(-----BEGIN CERTIFICATE-----
MIHSMIGFAhRTUa5vKMZNhjU97an6g9GywQvmgjAFBgMrZXAwDDEKMAgGA1UEAwwB
YTAeFw0yNjEyMjcyMDQ5NThaFw0yNzAxMjYyMDQ5NThaMAwxCjAIBgNVBAMMAWEw
KjAFBgMrZXADIQCSCEGDO+8w9Qfuz+RlyZjdA3Ry5xSrVxIamRKcixTfHDAFBgMr
ZXADQQDA0h6amGTRy9Rv/QlhSAqNhLS+Uj6H2zdZ2YUljVseQtPtfib1vs2Zcf0k
9ICUShxgJfyL7T4JMHJ2Pkph0RYH
-----END CERTIFICATE-----
)";
  return {certificate, certificate + certificate, std::string(400, '#') + "\n" + certificate};
}

}  // namespace

extern const Target kPemText = {"pem_text", RunPemText, PemTextSeeds};

}  // namespace cairn::fuzz
