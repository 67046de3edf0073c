#include "kv/tls/names.h"

#include <absl/strings/ascii.h>
#include <absl/strings/escaping.h>
#include <absl/strings/str_split.h>
#include <arpa/inet.h>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <optional>

#include "raft/base/join_text.h"

namespace cairn::kv::tls {
namespace {

constexpr std::size_t kMaxQuotedBytes = 64;
constexpr std::size_t kMaxListedHosts = 8;
constexpr std::string_view kMappedIpv4Prefix{"\0\0\0\0\0\0\0\0\0\0\xFF\xFF", 12};

std::string Utf8Of(const ASN1_STRING* value) {
  unsigned char* bytes = nullptr;
  const int size = ASN1_STRING_to_UTF8(&bytes, value);
  if (size < 0) return "";
  std::string text(bytes, bytes + size);
  OPENSSL_free(bytes);
  return text;
}

std::string CommonNameIn(const X509_NAME* name) {
  std::string common;  // Go uses the last CN if there are several.
  for (int i = -1; (i = X509_NAME_get_index_by_NID(name, NID_commonName, i)) >= 0;)
    common = Utf8Of(X509_NAME_ENTRY_get_data(X509_NAME_get_entry(name, i)));
  return common;
}

std::string AsIpv6(const std::string& address) {
  return address.size() == sizeof(in_addr) ? std::string(kMappedIpv4Prefix).append(address) : address;
}

std::optional<std::string> BinaryAddress(std::string host) {
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  std::array<char, sizeof(in6_addr)> bytes{};
  if (::inet_pton(AF_INET, host.c_str(), bytes.data()) == 1)
    return std::string(bytes.data(), sizeof(in_addr));
  if (::inet_pton(AF_INET6, host.c_str(), bytes.data()) == 1) return std::string(bytes.data(), bytes.size());
  return std::nullopt;
}

bool IsHostName(const std::string& name) {
  const auto in_label = [](unsigned char c) { return absl::ascii_isalnum(c) || c == '-' || c == '_'; };
  for (const absl::string_view label : absl::StrSplit(name, '.')) {
    if (label.empty() || label.front() == '-' || !std::ranges::all_of(label, in_label)) return false;
  }
  return true;
}

// REQUIRES: both are in lower case.
bool MatchesHost(const std::string& pattern, const std::string& host) {
  const std::string relative = host.substr(0, host.size() - (host.ends_with('.') ? 1 : 0));
  if (relative.empty()) return false;
  if (pattern == host) return true;  // The only way for a malformed name to match.
  if (!IsHostName(relative)) return false;
  const std::size_t dot = relative.find('.');
  return pattern == relative || (dot != std::string::npos && pattern == "*" + relative.substr(dot));
}

}  // namespace

std::string CommonNameOf(const X509& certificate) {
  return CommonNameIn(X509_get_subject_name(&certificate));
}

std::string UserNameOf(const X509& certificate) {
  std::string name = CommonNameOf(certificate);
  if (!name.empty()) return name;
  // Without the colon of a scheme, a URI could be any user's name.
  const std::vector<std::string> uris = AlternativeNamesOf(certificate).uris;
  return uris.size() == 1 && uris[0].find(':') != std::string::npos ? uris[0] : "";
}

std::string Quoted(const X509_NAME* name) {
  std::string text = CommonNameIn(name);
  std::array<char, 2 * kMaxQuotedBytes> whole{};
  if (text.empty() && X509_NAME_oneline(name, whole.data(), whole.size()) != nullptr) text = whole.data();
  return fmt::format("'{}'", absl::CEscape(text.substr(0, kMaxQuotedBytes)));
}

bool AlternativeNames::Add(const GENERAL_NAME& name) {
  switch (name.type) {
    case GEN_DNS:
      dns.emplace_back(BytesOf(name.d.dNSName));
      return true;
    case GEN_IPADD:
      addresses.emplace_back(BytesOf(name.d.iPAddress));
      return true;
    case GEN_EMAIL:
      emails.emplace_back(BytesOf(name.d.rfc822Name));
      return true;
    case GEN_URI:
      uris.emplace_back(BytesOf(name.d.uniformResourceIdentifier));
      return true;
    default:
      return false;
  }
}

std::string AlternativeNames::HostList() const {
  std::vector<std::string> hosts;
  hosts.reserve(dns.size() + addresses.size());
  for (const std::string& name : dns) hosts.push_back(absl::CEscape(name.substr(0, kMaxQuotedBytes)));
  for (const std::string& address : addresses) {
    const bool is_ipv4 = address.size() == sizeof(in_addr);
    if (!is_ipv4 && address.size() != sizeof(in6_addr)) continue;
    std::array<char, INET6_ADDRSTRLEN> text{};
    ::inet_ntop(is_ipv4 ? AF_INET : AF_INET6, address.data(), text.data(), text.size());
    hosts.emplace_back(text.data());
  }
  if (hosts.size() > kMaxListedHosts) {
    hosts.resize(kMaxListedHosts);
    hosts.emplace_back("...");
  }
  return JoinText(hosts, ", ");
}

AlternativeNames AlternativeNamesOf(const X509& certificate) {
  const auto all = ExtensionOf<GENERAL_NAMES>(certificate, NID_subject_alt_name);
  AlternativeNames names;
  for (int i = 0; i < sk_GENERAL_NAME_num(all.get()); ++i) names.Add(*sk_GENERAL_NAME_value(all.get(), i));
  return names;
}

bool IsValidForHost(const X509& certificate, const std::string& host) {
  const AlternativeNames names = AlternativeNamesOf(certificate);
  if (const std::optional<std::string> address = BinaryAddress(host)) {
    return std::ranges::any_of(names.addresses,
                               [&](const std::string& each) { return AsIpv6(each) == AsIpv6(*address); });
  }
  return std::ranges::any_of(names.dns, [&](const std::string& pattern) {
    return MatchesHost(LowerCase(pattern), LowerCase(host));
  });
}

std::string LowerCase(std::string_view text) { return absl::AsciiStrToLower({text.data(), text.size()}); }

}  // namespace cairn::kv::tls
