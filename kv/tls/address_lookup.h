#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace cairn::kv::tls {

// Matches the DNS names in a peer's certificate against its numeric source address. As in etcd, any of the
// three methods suffices. In a reverse lookup, "*.a.test" matches subdomains at any depth.

// Reads /etc/hosts, with every line and alias of the address. Needs no name server.
bool MatchesHostsFile(const std::vector<std::string>& names, const std::string& address);
// Both block on DNS.
bool MatchesReverseLookup(const std::vector<std::string>& names, const std::string& address);
bool MatchesForwardLookup(const std::vector<std::string>& names, const std::string& address);

// Returns the names for `address` in the text of a hosts file.
std::vector<std::string> NamesInHostsFile(std::string_view text, const std::string& address);
// The targets of the PTR records in a DNS response.
std::vector<std::string> NamesInDnsResponse(std::string_view response);

}  // namespace cairn::kv::tls
