#include "kv/tls/policy.h"

#include <absl/strings/match.h>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string_view>

#include "raft/base/join_text.h"

namespace cairn::kv::tls {

bool IsWeakCipherSuite(const std::string& suite) {
  static constexpr std::array<std::string_view, 5> kWeak = {
      "TLS_RSA_WITH_RC4_128_SHA", "TLS_ECDHE_RSA_WITH_RC4_128_SHA", "TLS_ECDHE_ECDSA_WITH_RC4_128_SHA",
      "TLS_RSA_WITH_3DES_EDE_CBC_SHA", "TLS_ECDHE_RSA_WITH_3DES_EDE_CBC_SHA"};
  return std::ranges::contains(kWeak, suite);
}

absl::StatusOr<Protocol> ProtocolOf(const Policy& policy) {
  Protocol protocol;
  if (policy.min_version == Version::k13) protocol.min_version = TLS1_3_VERSION;
  if (policy.max_version == Version::k12) protocol.max_version = TLS1_2_VERSION;
  if (policy.cipher_suites.empty()) return protocol;
  if (std::ranges::all_of(policy.cipher_suites, &IsWeakCipherSuite))
    return absl::InvalidArgumentError("all of the cipher suites are insecure");

  std::vector<std::string_view> names;
  for (const std::string& suite : policy.cipher_suites) {
    if (IsWeakCipherSuite(suite)) continue;
    // Go also accepts these names without the suffix.
    const std::string iana = suite.ends_with("_POLY1305") ? suite + "_SHA256" : suite;
    const std::string_view name = OPENSSL_cipher_name(iana.c_str());
    const auto uses = [&suite](const char* part) { return absl::StrContains(suite, part); };
    if (name == "(NONE)" || uses("_NULL_") || uses("_anon_") || uses("_RC4_") || uses("DES_"))
      return absl::InvalidArgumentError(fmt::format("the cipher suite '{}' is unknown or insecure", suite));
    if (!name.starts_with("TLS_")) names.push_back(name);  // TLS 1.3 suites are always allowed.
  }
  if (!names.empty()) {
    protocol.ciphers = JoinText(names, ":");
    return protocol;
  }
  if (protocol.max_version == TLS1_2_VERSION)
    return absl::InvalidArgumentError("none of the cipher suites is one of TLS 1.2");
  protocol.min_version = TLS1_3_VERSION;
  return protocol;
}

}  // namespace cairn::kv::tls
