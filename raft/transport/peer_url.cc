#include "raft/transport/peer_url.h"

#include <arpa/inet.h>
#include <fmt/format.h>

#include <algorithm>

#include "raft/base/status.h"
#include "raft/base/url.h"

namespace cairn::raft {
namespace {

absl::Status Reject(std::string_view text, std::string_view why) {
  return absl::InvalidArgumentError(fmt::format("peer URL \"{}\": {}", text, why));
}

bool IsLiteral(int family, const std::string& host) {
  unsigned char address[sizeof(in6_addr)];
  return inet_pton(family, host.c_str(), address) == 1;
}

// Accepts host name characters only, none of which is special in a gRPC target.
bool IsName(std::string_view host) {
  return !host.empty() && std::ranges::all_of(host, [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' ||
           c == '-' || c == '_';
  });
}

}  // namespace

std::string PeerUrl::host_and_port() const {
  if (kind == HostKind::kUnix) return "unix:" + path;
  return kind == HostKind::kIpv6 ? fmt::format("[{}]:{}", host, port) : fmt::format("{}:{}", host, port);
}

absl::StatusOr<PeerUrl> ParsePeerUrl(std::string_view text) {
  const UrlParts parts = SplitUrl(text).value_or(UrlParts());
  const bool tls = parts.scheme.ends_with('s');
  if (parts.scheme == "unix" || parts.scheme == "unixs") {
    const std::string path(parts.rest);
    // gRPC would read these as part of a target's syntax.
    if (path.empty() || path.starts_with("//") || path.find_first_of(",?#% ") != std::string::npos) {
      return Reject(text, "the socket needs a path without spaces or any of ,?#%");
    }
    return PeerUrl{.host = "localhost", .kind = PeerUrl::HostKind::kUnix, .tls = tls, .path = path};
  }
  if (parts.scheme != "http" && parts.scheme != "https")
    return Reject(text, "it has to begin with http://, https://, unix:// or unixs://");
  if (parts.has_path) return Reject(text, "nothing may follow the port");
  if (!parts.port_text) return Reject(text, "the port is missing");
  if (!parts.port) return Reject(text, "the port has to be a number from 0 to 65535");

  PeerUrl url{.host = std::string(parts.host), .port = *parts.port, .tls = tls};
  if (parts.bracketed && IsLiteral(AF_INET6, url.host)) {
    url.kind = PeerUrl::HostKind::kIpv6;
  } else if (!parts.bracketed && IsLiteral(AF_INET, url.host)) {
    url.kind = PeerUrl::HostKind::kIpv4;
  } else if (!parts.bracketed && IsName(url.host)) {
    url.kind = PeerUrl::HostKind::kName;
  } else {
    return Reject(text, "the host has to be a name, an IPv4 address, or an IPv6 address in brackets");
  }
  return url;
}

std::vector<std::string> DialTargets(const std::vector<PeerUrl>& urls) {
  std::vector<std::string> targets;
  for (const PeerUrl& url : urls) {
    if (url.tls)
      targets.push_back(url.kind == PeerUrl::HostKind::kUnix ? "unixs://" + url.path
                                                             : "https://" + url.host_and_port());
  }
  const auto join = [&](PeerUrl::HostKind kind, std::string_view scheme) {
    std::string target;
    for (const PeerUrl& url : urls) {
      if (url.tls || url.kind != kind) continue;
      target += target.empty() ? std::string(scheme) : ",";
      target += url.host_and_port();
    }
    if (!target.empty()) targets.push_back(std::move(target));
  };
  join(PeerUrl::HostKind::kIpv4, "ipv4:");
  join(PeerUrl::HostKind::kIpv6, "ipv6:");
  for (const PeerUrl& url : urls) {
    if (!url.tls && url.kind == PeerUrl::HostKind::kUnix) targets.push_back(url.host_and_port());
    if (!url.tls && url.kind == PeerUrl::HostKind::kName) targets.push_back("dns:///" + url.host_and_port());
  }
  return targets;
}

}  // namespace cairn::raft
