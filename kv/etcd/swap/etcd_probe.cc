#include "kv/etcd/swap/etcd_probe.h"

#include <absl/strings/ascii.h>
#include <fmt/format.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <sys/socket.h>

#include <array>
#include <chrono>

#include "kv/tls/identity.h"
#include "raft/base/unique_fd.h"
#include "raft/transport/peer_url.h"

namespace cairn::kv::etcd::swap {
namespace {

constexpr std::chrono::seconds kEtcdProbeTimeout{2};

tls::Owned<BIO> NewTlsFilter(const tls::Source* source) {
  const tls::Owned<SSL_CTX> context(SSL_CTX_new(TLS_client_method()));
  if (context == nullptr) return nullptr;
  if (source != nullptr) {
    const tls::KeyPair pair = source->current()->outbound();
    const auto identity = tls::Identity::Parse("", pair.certificate, "", pair.key);
    if (identity.ok() && !identity->InstallIn(*context)) return nullptr;
  }
  return tls::Owned<BIO>(BIO_new_ssl(context.get(), /*client=*/1));
}

// A blocking socket whose operations time out. Invalid if no address accepts the connection.
UniqueFd ConnectToPeer(const raft::PeerUrl& url) {
  const bool is_unix = !url.path.empty();
  BIO_ADDRINFO* found = nullptr;
  if (BIO_lookup((is_unix ? url.path : url.host).c_str(), fmt::to_string(url.port).c_str(), BIO_LOOKUP_CLIENT,
                 is_unix ? AF_UNIX : AF_UNSPEC, SOCK_STREAM, &found) != 1)
    return {};
  const timeval timeout{.tv_sec = kEtcdProbeTimeout.count(), .tv_usec = 0};
  UniqueFd socket;
  for (const BIO_ADDRINFO* each = found; each != nullptr && !socket.valid(); each = BIO_ADDRINFO_next(each)) {
    socket.reset(::socket(BIO_ADDRINFO_family(each), SOCK_STREAM | SOCK_CLOEXEC, 0));
    for (const int option : {SO_SNDTIMEO, SO_RCVTIMEO})
      ::setsockopt(socket.get(), SOL_SOCKET, option, &timeout, sizeof(timeout));
    if (BIO_connect(socket.get(), BIO_ADDRINFO_address(each), 0) != 1) socket.reset();
  }
  BIO_ADDRINFO_free(found);
  return socket;
}

// Returns the start of the response, or nothing.
std::string GetEtcdMembers(const raft::PeerUrl& url, const tls::Source* source) {
  const UniqueFd socket = ConnectToPeer(url);
  if (!socket.valid()) return "";
  const tls::Owned<BIO> plain(BIO_new_socket(socket.get(), BIO_NOCLOSE));
  const tls::Owned<BIO> filter = url.tls ? NewTlsFilter(source) : nullptr;
  if (plain == nullptr || (url.tls && filter == nullptr)) return "";
  BIO* const connection = url.tls ? BIO_push(filter.get(), plain.get()) : plain.get();
  if (BIO_puts(connection, "GET /members HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n") <= 0)
    return "";
  const auto deadline = std::chrono::steady_clock::now() + kEtcdProbeTimeout;
  std::string response;
  std::array<char, 4096> buffer{};
  std::size_t bytes = 0;
  while (response.size() < buffer.size() && std::chrono::steady_clock::now() < deadline &&
         BIO_read_ex(connection, buffer.data(), buffer.size(), &bytes) == 1) {
    response.append(buffer.data(), bytes);
  }
  return response;
}

}  // namespace

bool EtcdRespondsAt(const std::string& peer_url, std::uint64_t cluster, const tls::Source* tls) {
  const absl::StatusOr<raft::PeerUrl> url = raft::ParsePeerUrl(peer_url);
  if (!url.ok()) return false;
  const std::string response = GetEtcdMembers(*url, tls);
  ERR_clear_error();
  return absl::AsciiStrToLower(response).find(fmt::format("\r\nx-etcd-cluster-id: {:x}\r\n", cluster)) !=
         std::string::npos;
}

}  // namespace cairn::kv::etcd::swap
