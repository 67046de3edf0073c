#include "kv/tls/names.h"

#include <netdb.h>

#include <algorithm>
#include <array>

namespace cairn::tls {
namespace {

// Each address of `host` as getnameinfo() gives it with `flags`.
std::vector<std::string> LookUp(const std::string& host, int flags) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (::getaddrinfo(host.c_str(), nullptr, &hints, &found) != 0) return {};
  std::vector<std::string> results;
  for (const addrinfo* one = found; one != nullptr; one = one->ai_next) {
    std::array<char, NI_MAXHOST> text{};
    if (::getnameinfo(one->ai_addr, one->ai_addrlen, text.data(), text.size(), nullptr, 0, flags) == 0) {
      results.emplace_back(text.data());
    }
  }
  ::freeaddrinfo(found);
  return results;
}

std::string Utf8Of(const ASN1_STRING* value) {
  unsigned char* bytes = nullptr;
  const int size = ASN1_STRING_to_UTF8(&bytes, value);
  if (size < 0) return "";
  std::string text(bytes, bytes + size);
  OPENSSL_free(bytes);
  return text;
}

}  // namespace

std::string CommonNameOf(const X509& certificate) {
  const X509_NAME* const subject = X509_get_subject_name(&certificate);
  std::string name;  // Of several, Go takes the last.
  for (int i = -1; (i = X509_NAME_get_index_by_NID(subject, NID_commonName, i)) >= 0;) {
    name = Utf8Of(X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, i)));
  }
  return name;
}

bool NamesHost(X509& certificate, const std::string& host) {
  if (IsIpAddress(host)) return X509_check_ip_asc(&certificate, host.c_str(), 0) == 1;
  return X509_check_host(&certificate, host.c_str(), host.size() - (host.ends_with('.') ? 1 : 0),
                         X509_CHECK_FLAG_NEVER_CHECK_SUBJECT | X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS,
                         nullptr) == 1;
}

HostNames HostNamesOf(const X509& certificate) {
  const Owned<GENERAL_NAMES> all(
      static_cast<GENERAL_NAMES*>(X509_get_ext_d2i(&certificate, NID_subject_alt_name, nullptr, nullptr)));
  HostNames names;
  for (int i = 0; i < sk_GENERAL_NAME_num(all.get()); ++i) {
    const GENERAL_NAME* const name = sk_GENERAL_NAME_value(all.get(), i);
    if (name->type == GEN_IPADD) names.has_addresses = true;
    if (name->type == GEN_DNS) names.dns.push_back(Utf8Of(name->d.dNSName));
  }
  return names;
}

bool ResolvesTo(const std::vector<std::string>& names, const std::string& address) {
  if (names.empty()) return false;
  for (const std::string& name : names) {
    if (name.starts_with("*.") || name.find('\0') != std::string::npos) continue;
    if (std::ranges::count(LookUp(name, NI_NUMERICHOST), address) > 0) return true;
  }
  for (const std::string& reverse : LookUp(address, NI_NAMEREQD)) {
    for (const std::string& name : names) {
      if (name.starts_with("*.") ? reverse.ends_with(name.substr(1)) : reverse == name) return true;
    }
  }
  return false;
}

}  // namespace cairn::tls
