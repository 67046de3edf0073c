#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "kv/tls/openssl.h"

namespace cairn::kv::tls {

// Shared by all members, so that --peer-cert-allowed-cn can keep client certificates off the peer port.
inline constexpr std::string_view kMemberCommonName = "cairn-member";

std::string CommonNameOf(const X509& certificate);  // Empty if there is none.
// The CN, or else the only URI among the alternative names, as in SPIFFE's certificates. Otherwise empty.
std::string UserNameOf(const X509& certificate);

// For messages: the CN, or else the whole name, shortened, escaped and in quotes.
std::string Quoted(const X509_NAME* name);

// A certificate's subject alternative names, of the kinds that Go supports.
struct AlternativeNames {
  std::vector<std::string> dns;
  std::vector<std::string> addresses;  // In binary form.
  std::vector<std::string> emails;
  std::vector<std::string> uris;

  // False for any other kind.
  bool Add(const GENERAL_NAME& name);
  [[nodiscard]] bool has_hosts() const { return !dns.empty() || !addresses.empty(); }
  // The first few hosts, escaped, for messages.
  [[nodiscard]] std::string HostList() const;
};
AlternativeNames AlternativeNamesOf(const X509& certificate);

// Whether a subject alternative name matches a host name or IP address, by Go's rules: the CN does not count,
// and a first label "*" stands for exactly one label.
bool IsValidForHost(const X509& certificate, const std::string& host);

std::string LowerCase(std::string_view text);  // ASCII only.

}  // namespace cairn::kv::tls
