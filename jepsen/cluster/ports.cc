#include "jepsen/cluster/ports.h"

#include <arpa/inet.h>
#include <fmt/format.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <random>
#include <system_error>

#include "raft/base/unique_fd.h"

namespace cairn::jepsen {
namespace {

constexpr std::uint16_t kFirst = 12000;
constexpr std::uint16_t kEnd = 32000;  // Linux's ephemeral ports start at 32768.

}  // namespace

sockaddr_in Loopback(std::uint16_t port) {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(port);
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  return address;
}

bool AcceptsConnections(std::uint16_t port) {
  const UniqueFd probe(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
  const sockaddr_in address = Loopback(port);
  return connect(probe.get(), reinterpret_cast<const sockaddr*>(&address), sizeof(address)) == 0;
}

// An abstract socket serves as the lock.
bool TryReservePort(std::uint16_t port) {
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  fmt::format("cairn-port-{}", port).copy(&address.sun_path[1], sizeof(address.sun_path) - 1);
  const int lock = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);  // Open until the process exits.
  if (lock < 0) return false;
  if (bind(lock, reinterpret_cast<const sockaddr*>(&address), sizeof(address)) == 0) return true;
  close(lock);
  return false;
}

absl::StatusOr<UniqueFd> BindPort(std::uint16_t port) {
  UniqueFd probe(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
  if (!probe.valid())
    return absl::UnavailableError("cannot create a socket: " + std::generic_category().message(errno));
  // As the servers do, so that connections in TIME_WAIT do not count.
  const int on = 1;
  setsockopt(probe.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
  const sockaddr_in address = Loopback(port);
  const int error =
      bind(probe.get(), reinterpret_cast<const sockaddr*>(&address), sizeof(address)) == 0 ? 0 : errno;
  if (error == 0) return probe;
  return absl::FailedPreconditionError(
      fmt::format("port {} is unavailable: {}; stop the process that uses it (ss -ltnp 'sport = :{}')", port,
                  std::generic_category().message(error), port));
}

absl::Status CheckPort(std::uint16_t port) { return BindPort(port).status(); }

absl::StatusOr<std::vector<std::uint16_t>> FreePorts(std::size_t count) {
  std::vector<std::uint16_t> ports;
  const unsigned start = std::random_device()() % (kEnd - kFirst);
  for (unsigned step = 0; step < kEnd - kFirst && ports.size() < count; ++step) {
    const auto port = static_cast<std::uint16_t>(kFirst + (start + step) % (kEnd - kFirst));
    if (TryReservePort(port) && CheckPort(port).ok()) ports.push_back(port);
  }
  if (ports.size() < count) return absl::ResourceExhaustedError("no free ports on this machine");
  return ports;
}

}  // namespace cairn::jepsen
