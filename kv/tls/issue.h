#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "kv/tls/pem.h"

namespace cairn::kv::tls {

// The parameters of a certificate to issue.
struct CertificateRequest {
  enum class Use : std::uint8_t { kAuthority, kServerAndClient, kClient };
  std::string common_name;
  Use use = Use::kServerAndClient;
  std::vector<std::string> hosts = {};  // Host names and IP addresses.
  int days = 365;                       // Validity, from now.
};

// InvalidArgument unless each is a host name or an IP address.
absl::Status CheckHosts(const std::vector<std::string>& hosts);

// Generates a P-256 key and its certificate, which is self-signed if `authority` is null.
absl::StatusOr<KeyPair> IssueCertificate(const CertificateRequest& request, const KeyPair* authority);

// Reissues a certificate with the same key, names and usages, and returns the new PEM text. Returns NotFound
// unless it is a leaf issued by a CA in `authority`.
absl::StatusOr<std::string> RenewCertificate(std::string_view pem, const KeyPair& authority, int days);
// Reissues the CA's own certificate in the same way. Certificates that it issued stay valid.
absl::StatusOr<std::string> RenewAuthority(const KeyPair& authority, int days);

// InvalidArgument unless the certificate is a leaf issued by a CA in `authority`.
absl::Status CheckIssuedBy(std::string_view pem, const KeyPair& authority);
// The serial number of the first certificate, in hexadecimal. Empty if there is none.
std::string SerialOf(std::string_view pem);

// Returns a revocation list of `authority` with these hexadecimal serial numbers and all entries of `lists`,
// which may be empty. The lists of other issuers follow it. All are in DER form, because etcd reads no other
// from version 3.6 on.
absl::StatusOr<std::string> ExtendRevocationList(std::string_view lists, const std::set<std::string>& serials,
                                                 const KeyPair& authority);

}  // namespace cairn::kv::tls
