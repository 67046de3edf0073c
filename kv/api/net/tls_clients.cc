#include "kv/api/net/tls_clients.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <sys/un.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <utility>

#include "kv/api/net/remote_address.h"

namespace cairn::kv::api {
namespace {

constexpr char kAbstractScheme[] = "unix-abstract:";

// Empty unless the peer has an abstract name. Cut at a zero byte, as it would be in a C string.
std::string AbstractPeerOf(int socket) {
  sockaddr_storage storage{};  // Larger than any name, so a zero byte follows.
  socklen_t length = sizeof(storage);
  if (::getpeername(socket, reinterpret_cast<sockaddr*>(&storage), &length) != 0) return "";
  const char* const path = reinterpret_cast<const char*>(&storage) + offsetof(sockaddr_un, sun_path);
  return path[0] == '\0' && path[1] != '\0' ? fmt::format("{}{}", kAbstractScheme, path + 1) : "";
}

}  // namespace

TlsClients::Registration TlsClients::Register(int relay_end, Client client) {
  std::array<std::uint64_t, 2> random{};
  if (::getrandom(random.data(), sizeof(random), 0) != sizeof(random)) return nullptr;
  const std::string name = fmt::format("cairn-tls-{:016x}{:016x}", random[0], random[1]);
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  name.copy(&address.sun_path[1], name.size());  // A leading zero byte selects the abstract namespace.
  const auto length = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + 1 + name.size());

  const std::string peer = kAbstractScheme + name;
  Registration registration(this, [peer](TlsClients* self) {
    const absl::MutexLock lock(&self->mu_);
    self->by_peer_.erase(peer);
  });
  const absl::MutexLock lock(&mu_);
  // Under the lock: the name is public from here on, and HandOverAnonymous() must find it.
  if (::bind(relay_end, reinterpret_cast<const sockaddr*>(&address), length) != 0) return nullptr;
  by_peer_.emplace(peer, std::move(client));
  return registration;
}

void TlsClients::HandOverAnonymous(UniqueFd socket, absl::FunctionRef<void(UniqueFd)> hand_over) {
  const UniqueFd copy(::fcntl(socket.get(), F_DUPFD_CLOEXEC, 0));
  const absl::MutexLock lock(
      &mu_);  // Keeps the connection's first call out of Find() until both checks are done.
  if (!copy.valid() || by_peer_.contains(AbstractPeerOf(copy.get()))) return;
  hand_over(std::move(socket));
  // A socket can be bound after connect(), but only once. Calls may be queued already, so the name has to go.
  if (by_peer_.erase(AbstractPeerOf(copy.get())) > 0) ::shutdown(copy.get(), SHUT_RDWR);
}

std::optional<TlsClients::Client> TlsClients::Find(const std::string& peer) const {
  const absl::ReaderMutexLock lock(&mu_);
  const auto found = by_peer_.find(peer);
  return found == by_peer_.end() ? std::nullopt : std::optional(found->second);
}

std::string TlsClients::AddressOf(int socket) const {
  if (const std::optional<RemoteAddress> remote = RemoteAddressOf(socket)) return remote->with_port;
  const std::optional<Client> client = Find(AbstractPeerOf(socket));
  return client ? client->address : "";
}

}  // namespace cairn::kv::api
