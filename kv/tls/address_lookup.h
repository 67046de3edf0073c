#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace cairn::tls {

// Three ways in which the DNS names of a peer's certificate can stand for its source address, which is in
// numeric form. Any one suffices, as in etcd. A name "*.a.test" matches the reverse lookup at any depth.

// Reads /etc/hosts, with every line and alias of the address. Needs no name server.
bool MatchesHostsFile(const std::vector<std::string>& names, const std::string& address);
// Each of these blocks for as long as the name server takes.
bool MatchesReverseLookup(const std::vector<std::string>& names, const std::string& address);
bool MatchesForwardLookup(const std::vector<std::string>& names, const std::string& address);

// The names that the text of a hosts file gives the address.
std::vector<std::string> NamesInHostsFile(std::string_view text, const std::string& address);
// The targets of the PTR records in a DNS response.
std::vector<std::string> NamesInDnsResponse(std::string_view response);

}  // namespace cairn::tls
