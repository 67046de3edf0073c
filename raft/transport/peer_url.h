#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace grpc {
class ChannelCredentials;
}

namespace cairn::raft {

// The address at which a member listens for peers.
struct PeerUrl {
  enum class HostKind : std::uint8_t { kIpv4, kIpv6, kName, kUnix };

  std::string host;  // Without brackets.
  std::uint16_t port = 0;
  HostKind kind = HostKind::kName;
  bool tls = false;
  std::string path{};  // Set for a unix socket, whose host is "localhost".

  [[nodiscard]] std::string host_and_port() const;  // IPv6 in brackets; unix:PATH for a socket.

  friend bool operator==(const PeerUrl&, const PeerUrl&) = default;
};

// The credentials for a new connection to an https:// URL. Any thread.
using TlsCredentialsFor = std::function<std::shared_ptr<grpc::ChannelCredentials>(const PeerUrl& url)>;

// Parses http(s)://host:port and unix(s)://path. InvalidArgument otherwise.
absl::StatusOr<PeerUrl> ParsePeerUrl(std::string_view text);

// Returns the gRPC targets to try, in order. Literal addresses of one family share a target, within which
// gRPC fails over. TLS URLs come first and stay URLs, since the certificate must match the host.
std::vector<std::string> DialTargets(const std::vector<PeerUrl>& urls);
inline bool IsTlsTarget(std::string_view target) {
  return target.starts_with("https://") || target.starts_with("unixs://");
}

}  // namespace cairn::raft
