#pragma once

#include <charconv>
#include <cstdint>
#include <optional>
#include <string_view>

namespace cairn {

// The parts of scheme://host:port, as views into the text. The caller decides which URLs are valid.
struct UrlParts {
  std::string_view scheme;
  std::string_view rest;                      // Everything after "://"; for a unix socket, its path.
  bool has_path = false;                      // A single trailing slash does not count.
  std::string_view host;                      // Without brackets. Empty unless port_text is set.
  bool bracketed = false;                     // The host is written like an IPv6 address.
  std::optional<std::string_view> port_text;  // Follows the last colon of `rest`.
  std::optional<std::uint16_t> port;          // Set if port_text is a number up to 65535.
};

// Returns nullopt if `text` lacks "://".
inline std::optional<UrlParts> SplitUrl(std::string_view text) {
  const std::size_t separator = text.find("://");
  if (separator == std::string_view::npos) return std::nullopt;
  UrlParts url;
  url.scheme = text.substr(0, separator);
  url.rest = text.substr(separator + 3);
  std::string_view address = url.rest;
  if (address.ends_with('/')) address.remove_suffix(1);
  url.has_path = address.contains('/');
  const std::size_t colon = address.rfind(':');
  if (colon == std::string_view::npos) return url;

  url.host = address.substr(0, colon);
  url.bracketed = url.host.starts_with('[') && url.host.ends_with(']');
  if (url.bracketed) url.host = url.host.substr(1, url.host.size() - 2);
  url.port_text = address.substr(colon + 1);
  const char* const end = address.data() + address.size();
  std::uint16_t port = 0;
  const auto [stopped, error] = std::from_chars(url.port_text->data(), end, port);
  if (error == std::errc() && stopped == end) url.port = port;
  return url;
}

}  // namespace cairn
