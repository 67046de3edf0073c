#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace cairn::tls {

// Shared by all members, so that --peer-cert-allowed-cn can keep client certificates off the peer port.
inline constexpr std::string_view kMemberCommonName = "cairn-member";

// Both in PEM form.
struct KeyPair {
  std::string certificate;
  std::string key;
};

struct CertificateRequest {
  enum class Use : std::uint8_t { kAuthority, kServerAndClient, kClient };
  std::string common_name;
  Use use = Use::kServerAndClient;
  std::vector<std::string> hosts = {};  // Host names and IP addresses.
  int days = 365;                       // From now until it expires.
};

// A new P-256 key with its certificate; self-signed if `authority` is null.
absl::StatusOr<KeyPair> IssueCertificate(const CertificateRequest& request, const KeyPair* authority);

// Writes STEM.key (mode 0600) and then STEM.crt, each atomically. Replaces what is there.
absl::Status WriteKeyPair(const std::string& stem, const KeyPair& pair);

// Writes those of the pairs `ca`, `client` and one named after each host that `directory` lacks, and returns
// the paths written. Overwrites nothing, and writes nothing if an argument is invalid.
absl::StatusOr<std::vector<std::string>> WriteClusterCertificates(const std::string& directory,
                                                                  const std::vector<std::string>& hosts,
                                                                  int days);

}  // namespace cairn::tls
