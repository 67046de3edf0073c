#include "kv/api/port/http/http_server_options.h"

#include <absl/strings/ascii.h>
#include <absl/strings/match.h>

#include <algorithm>
#include <string_view>

namespace cairn::kv::api {
namespace {

constexpr std::string_view kAnything = "*";

bool Has(const std::vector<std::string>& list, std::string_view text) {
  return std::ranges::contains(list, text);
}

// "host:port", "[address]:port", or either without the port.
std::string_view WithoutPort(std::string_view host) {
  if (host.starts_with('[')) return host.substr(1, host.find(']') - 1);
  const std::size_t colon = host.find(':');
  const bool bare_address =
      colon != std::string_view::npos && host.find(':', colon + 1) != std::string_view::npos;
  return bare_address ? host : host.substr(0, colon);
}

// Whether no public DNS zone can define the name: it is an address, a single label, or below localhost.
bool IsOutsideOfDns(std::string_view host) {
  return !host.contains('.') || host.ends_with(".localhost") ||
         std::ranges::all_of(host, [](unsigned char c) { return c == '.' || absl::ascii_isdigit(c); });
}

// WebSocket libraries derive an origin from the URL that they dial, which may be a proxy's. A page can change
// neither of these headers in a handshake.
bool IsWebSocketLibrary(const HttpRequest& request, std::string_view origin) {
  if (!absl::EqualsIgnoreCase(std::string(request.Header("upgrade")), "websocket") ||
      request.Header("user-agent").starts_with("Mozilla/") || !origin.contains("://"))
    return false;
  const std::string_view dialled = WithoutPort(origin.substr(origin.find("://") + 3));
  return dialled == WithoutPort(request.Header("host")) || IsOutsideOfDns(dialled);
}

}  // namespace

// A browser sends a POST or opens a WebSocket for any page, whatever the CORS headers say, but always names
// the page's origin.
int HttpAccess::Rejection(const HttpRequest& request) const {
  const std::string_view host = request.Header("host");
  if (!Has(hosts, kAnything) && !Has(hosts, WithoutPort(host))) return 421;
  const std::string_view origin = request.Header("origin");
  if (origin.empty() || !AllowedOrigin(request).empty() || IsWebSocketLibrary(request, origin)) return 0;
  // Browsers also say so themselves, to a proxy with TLS that may have changed the Host header.
  if (request.Header("sec-fetch-site") == "same-origin" || origin == "https://" + std::string(host)) return 0;
  // Without TLS, any site can make its own name resolve to this server (DNS rebinding, CVE-2018-5702).
  const bool is_own_name = IsOutsideOfDns(WithoutPort(host)) || Has(hosts, WithoutPort(host));
  return is_own_name && origin == "http://" + std::string(host) ? 0 : 403;
}

std::string HttpAccess::AllowedOrigin(const HttpRequest& request) const {
  if (Has(origins, kAnything)) return std::string(kAnything);
  const std::string_view origin = request.Header("origin");
  return !origin.empty() && Has(origins, origin) ? std::string(origin) : std::string();
}

}  // namespace cairn::kv::api
