#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "kv/tls/pem.h"

namespace cairn::tls {

struct CertificateRequest {
  enum class Use : std::uint8_t { kAuthority, kServerAndClient, kClient };
  std::string common_name;
  Use use = Use::kServerAndClient;
  std::vector<std::string> hosts = {};  // Host names and IP addresses.
  int days = 365;                       // From now until it expires.
};

// InvalidArgument unless each is a host name or an IP address.
absl::Status CheckHosts(const std::vector<std::string>& hosts);

// A new P-256 key with its certificate; self-signed if `authority` is null.
absl::StatusOr<KeyPair> IssueCertificate(const CertificateRequest& request, const KeyPair* authority);

// Both keep key, names and usages, and return the new text of the certificate's file.
// NotFound unless a CA in `authority` issued it, and it is no CA itself.
absl::StatusOr<std::string> RenewCertificate(std::string_view pem, const KeyPair& authority, int days);
// What the CA has issued stays valid.
absl::StatusOr<std::string> RenewAuthority(const KeyPair& authority, int days);

}  // namespace cairn::tls
