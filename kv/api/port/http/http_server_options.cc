#include "kv/api/port/http/http_server_options.h"

#include <algorithm>
#include <string_view>

namespace cairn::kv::api {
namespace {

constexpr std::string_view kAnything = "*";

bool Has(const std::vector<std::string>& list, std::string_view text) {
  return std::find(list.begin(), list.end(), text) != list.end();
}

// "host:port", "[address]:port", or either without the port.
std::string_view WithoutPort(std::string_view host) {
  if (host.starts_with('[')) return host.substr(1, host.find(']') - 1);
  const std::size_t colon = host.find(':');
  const bool bare_address =
      colon != std::string_view::npos && host.find(':', colon + 1) != std::string_view::npos;
  return bare_address ? host : host.substr(0, colon);
}

}  // namespace

bool HttpAccess::AllowsHost(const HttpRequest& request) const {
  return Has(hosts, kAnything) || Has(hosts, WithoutPort(request.Header("host")));
}

std::string HttpAccess::AllowedOrigin(const HttpRequest& request) const {
  if (Has(origins, kAnything)) return std::string(kAnything);
  const std::string_view origin = request.Header("origin");
  return !origin.empty() && Has(origins, origin) ? std::string(origin) : std::string();
}

bool HttpAccess::AllowsOrigin(const HttpRequest& request) const {
  const std::string_view origin = request.Header("origin");
  return origin.empty() || !AllowedOrigin(request).empty() ||
         origin.ends_with("://" + std::string(request.Header("host")));
}

}  // namespace cairn::kv::api
