#include "kv/api/net/tls_clients.h"

#include <fmt/format.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <sys/un.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <utility>

namespace cairn::kv::api {

TlsClients::Registration TlsClients::Register(int relay_end, Client client) {
  std::array<std::uint64_t, 2> random{};
  if (::getrandom(random.data(), sizeof(random), 0) != sizeof(random)) return nullptr;
  const std::string name = fmt::format("cairn-tls-{:016x}{:016x}", random[0], random[1]);
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  name.copy(&address.sun_path[1], name.size());  // A leading zero byte selects the abstract namespace.
  const auto length = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + 1 + name.size());
  if (::bind(relay_end, reinterpret_cast<const sockaddr*>(&address), length) != 0) return nullptr;

  const std::string peer = "unix-abstract:" + name;
  Registration registration(this, [peer](TlsClients* self) {
    const absl::MutexLock lock(&self->mu_);
    self->by_peer_.erase(peer);
  });
  const absl::MutexLock lock(&mu_);
  by_peer_.emplace(peer, std::move(client));
  return registration;
}

std::optional<TlsClients::Client> TlsClients::Find(const std::string& peer) const {
  const absl::ReaderMutexLock lock(&mu_);
  const auto found = by_peer_.find(peer);
  return found == by_peer_.end() ? std::nullopt : std::optional(found->second);
}

}  // namespace cairn::kv::api
