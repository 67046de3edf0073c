#include "kv/tls/address_lookup.h"

#include <absl/strings/str_split.h>
#include <arpa/inet.h>
#include <arpa/nameser.h>
#include <fmt/format.h>
#include <netdb.h>
#include <resolv.h>

#include <algorithm>
#include <array>

#include "kv/tls/names.h"
#include "kv/tls/pem.h"

namespace cairn::kv::tls {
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

// Returns the canonical reverse-zone name of an address, or an empty string if it is invalid.
std::string ReverseName(const std::string& address) {
  const std::string unscoped = address.substr(0, address.find('%'));
  std::array<unsigned char, sizeof(in6_addr)> bytes{};
  if (::inet_pton(AF_INET, unscoped.c_str(), bytes.data()) == 1)
    return fmt::format("{}.{}.{}.{}.in-addr.arpa", bytes[3], bytes[2], bytes[1], bytes[0]);
  if (::inet_pton(AF_INET6, unscoped.c_str(), bytes.data()) != 1) return "";
  std::string name;
  for (const unsigned char byte : bytes) name.insert(0, fmt::format("{:x}.{:x}.", byte & 0xF, byte >> 4));
  return name + "ip6.arpa";
}

// getnameinfo() returns one name, but a pod behind several services has a PTR record for each.
std::vector<std::string> AllPointerRecords(const std::string& address) {
  struct __res_state resolver{};
  if (::res_ninit(&resolver) != 0) return {};
  std::string response(NS_MAXMSG, '\0');
  const int size = ::res_nquery(&resolver, ReverseName(address).c_str(), ns_c_in, ns_t_ptr,
                                reinterpret_cast<unsigned char*>(response.data()), NS_MAXMSG);
  ::res_nclose(&resolver);
  response.resize(static_cast<std::size_t>(std::clamp(size, 0, NS_MAXMSG)));
  return NamesInDnsResponse(response);
}

bool MatchesAny(const std::vector<std::string>& names, const std::vector<std::string>& found) {
  for (std::string_view host : found) {
    if (host.ends_with('.')) host.remove_suffix(1);
    for (const std::string& name : names) {
      if (name.starts_with("*.") ? host.ends_with(name.substr(1)) : host == name) return true;
    }
  }
  return false;
}

}  // namespace

std::vector<std::string> NamesInHostsFile(std::string_view text, const std::string& address) {
  const std::string wanted = ReverseName(address);
  std::vector<std::string> names;
  if (wanted.empty()) return names;
  for (const absl::string_view line : absl::StrSplit(absl::string_view(text.data(), text.size()), '\n')) {
    const std::vector<std::string> fields =
        absl::StrSplit(line.substr(0, line.find('#')), absl::ByAnyChar(" \t\r"), absl::SkipEmpty());
    if (!fields.empty() && ReverseName(fields.front()) == wanted)
      names.insert(names.end(), fields.begin() + 1, fields.end());
  }
  return names;
}

std::vector<std::string> NamesInDnsResponse(std::string_view response) {
  std::vector<std::string> names;
  ns_msg message{};
  if (response.empty() || ::ns_initparse(reinterpret_cast<const unsigned char*>(response.data()),
                                         static_cast<int>(response.size()), &message) != 0) {
    return names;
  }
  ns_rr record{};
  for (int i = 0; i < ns_msg_count(message, ns_s_an) && ::ns_parserr(&message, ns_s_an, i, &record) == 0;
       ++i) {
    std::array<char, NS_MAXDNAME> name{};
    if (record.type == ns_t_ptr && ::dn_expand(ns_msg_base(message), ns_msg_end(message), ns_rr_rdata(record),
                                               name.data(), name.size()) > 0) {
      names.emplace_back(name.data());
    }
  }
  return names;
}

bool MatchesHostsFile(const std::vector<std::string>& names, const std::string& address) {
  const std::vector<std::string> listed = NamesInHostsFile(ReadTlsFile("/etc/hosts").value_or(""), address);
  // etcd's reverse look-up compares exactly, but its forward look-up ignores case.
  const auto resolves = [&listed](const std::string& name) {
    return std::ranges::any_of(
        listed, [&name](const std::string& host) { return LowerCase(host) == LowerCase(name); });
  };
  return MatchesAny(names, listed) || std::ranges::any_of(names, resolves);
}

bool MatchesReverseLookup(const std::vector<std::string>& names, const std::string& address) {
  // As in Go, DNS is not asked about an address that the hosts file lists.
  const std::vector<std::string> listed = NamesInHostsFile(ReadTlsFile("/etc/hosts").value_or(""), address);
  if (!listed.empty()) return MatchesAny(names, listed);
  const std::vector<std::string> first = LookUp(address, NI_NAMEREQD);
  return !first.empty() && (MatchesAny(names, first) || MatchesAny(names, AllPointerRecords(address)));
}

bool MatchesForwardLookup(const std::vector<std::string>& names, const std::string& address) {
  return std::ranges::any_of(names, [&](const std::string& name) {
    return !name.starts_with("*.") && !name.contains('\0') &&
           std::ranges::count(LookUp(name, NI_NUMERICHOST), address) > 0;
  });
}

}  // namespace cairn::kv::tls
