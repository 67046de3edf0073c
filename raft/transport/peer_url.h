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

// Where a member listens for its peers.
struct PeerUrl {
  enum class HostKind : std::uint8_t { kIpv4, kIpv6, kName, kUnix };

  std::string host;  // Without brackets.
  std::uint16_t port = 0;
  HostKind kind = HostKind::kName;
  bool tls = false;
  std::string path{};  // Of a unix socket, whose host is "localhost".

  [[nodiscard]] std::string host_and_port() const;  // IPv6 in brackets; unix:PATH for a socket.

  friend bool operator==(const PeerUrl&, const PeerUrl&) = default;
};

// The credentials for a new connection to an https:// URL. Any thread.
using TlsCredentialsFor = std::function<std::shared_ptr<grpc::ChannelCredentials>(const PeerUrl& url)>;

// Reads http(s)://host:port and unix(s)://path. InvalidArgument with a sentence for everything else.
absl::StatusOr<PeerUrl> ParsePeerUrl(std::string_view text);

// What to dial to reach any of them, as names for gRPC to try in turn: literal addresses of one family share
// one name, and gRPC tries them one after the other by itself. An https:// URL stays a URL, since the
// certificate has to match its host, and comes first.
std::vector<std::string> DialTargets(const std::vector<PeerUrl>& urls);
inline bool IsTlsTarget(std::string_view target) {
  return target.starts_with("https://") || target.starts_with("unixs://");
}

}  // namespace cairn::raft
