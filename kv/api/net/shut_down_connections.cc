#include "kv/api/net/shut_down_connections.h"

#include <linux/sockios.h>
#include <netinet/in.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/un.h>

#include <algorithm>
#include <charconv>
#include <filesystem>
#include <optional>
#include <string>
#include <system_error>

namespace cairn::kv::api {
namespace {

// The port that a socket is bound to; nothing for a descriptor of another kind.
std::optional<std::uint16_t> LocalPort(int fd) {
  sockaddr_storage address{};
  socklen_t length = sizeof(address);
  if (::getsockname(fd, reinterpret_cast<sockaddr*>(&address), &length) != 0) return std::nullopt;
  if (address.ss_family == AF_INET) return ntohs(reinterpret_cast<sockaddr_in*>(&address)->sin_port);
  if (address.ss_family == AF_INET6) return ntohs(reinterpret_cast<sockaddr_in6*>(&address)->sin6_port);
  if (address.ss_family == AF_UNIX && reinterpret_cast<sockaddr_un*>(&address)->sun_path[0] != '\0')
    return kUnixSocketPort;
  return std::nullopt;
}

// Excludes listening sockets, which shutdown() would disable.
bool IsConnected(int fd) {
  sockaddr_storage peer{};
  socklen_t length = sizeof(peer);
  return ::getpeername(fd, reinterpret_cast<sockaddr*>(&peer), &length) == 0;
}

// Counts the connections on `ports` for which `counted(descriptor)` is true. gRPC may close a descriptor
// concurrently, and its number may be reused. That is harmless: shutdown() ignores files, and a peer
// connection reconnects.
template <typename Counted>
std::size_t CountConnections(const std::vector<std::uint16_t>& ports, Counted&& counted) {
  std::size_t connections = 0;
  std::error_code error;
  for (std::filesystem::directory_iterator entry("/proc/self/fd", error), end; !error && entry != end;
       entry.increment(error)) {
    const std::string name = entry->path().filename();
    int fd = -1;
    std::from_chars(name.data(), name.data() + name.size(), fd);
    const std::optional<std::uint16_t> port = LocalPort(fd);
    if (!port || std::find(ports.begin(), ports.end(), *port) == ports.end()) continue;
    if (IsConnected(fd) && counted(fd)) ++connections;
  }
  return connections;
}

std::size_t ShutDownAll(const std::vector<std::uint16_t>& ports, int how) {
  return CountConnections(ports, [how](int fd) {
    ::shutdown(fd, how);
    return true;
  });
}

}  // namespace

void ShutDownConnections(const std::vector<std::uint16_t>& ports) { ShutDownAll(ports, SHUT_RDWR); }

std::size_t HalfCloseConnections(const std::vector<std::uint16_t>& ports) {
  return ShutDownAll(ports, SHUT_WR);
}

bool HaveUnackedBytes(const std::vector<std::uint16_t>& ports) {
  return CountConnections(ports, [](int fd) {
           int bytes = 0;
           return ::ioctl(fd, SIOCOUTQ, &bytes) == 0 && bytes > 0;
         }) > 0;
}

}  // namespace cairn::kv::api
