#pragma once

#include <string>
#include <vector>

#include "kv/tls/openssl.h"

namespace cairn::tls {

std::string CommonNameOf(const X509& certificate);  // Empty if there is none.

// Whether a subject alternative name matches a host name or IP address. As in Go, the CN does not count.
bool NamesHost(X509& certificate, const std::string& host);

struct HostNames {
  std::vector<std::string> dns;
  bool has_addresses = false;
};
HostNames HostNamesOf(const X509& certificate);

// Whether one of `names` resolves to the IP address, or matches its reverse lookup. Blocks.
bool ResolvesTo(const std::vector<std::string>& names, const std::string& address);

}  // namespace cairn::tls
