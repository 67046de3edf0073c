#include "kv/convert/etcd_probe.h"

#include <absl/strings/ascii.h>
#include <fmt/format.h>
#include <openssl/err.h>
#include <openssl/ssl.h>

#include <array>
#include <chrono>
#include <thread>

#include "kv/tls/identity.h"
#include "raft/transport/peer_url.h"

namespace cairn::node::convert {
namespace {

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

// Returns the start of the response, with its headers if they arrive in time.
std::string ExchangeHttp(BIO* connection, std::string_view request) {
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(2);
  std::string response;
  std::array<char, 4096> buffer{};
  while (response.size() < buffer.size() && std::chrono::steady_clock::now() < deadline) {
    std::size_t bytes = 0;
    if (!request.empty()) {
      BIO_write_ex(connection, request.data(), request.size(), &bytes);
      request.remove_prefix(bytes);
    } else {
      BIO_read_ex(connection, buffer.data(), buffer.size(), &bytes);
      response.append(buffer.data(), bytes);
    }
    if (bytes != 0) continue;
    if (BIO_should_retry(connection) == 0) break;
    std::this_thread::sleep_for(std::chrono::milliseconds(5));
  }
  ERR_clear_error();
  return response;
}

}  // namespace

bool EtcdRespondsAt(const std::string& peer_url, std::uint64_t cluster, const tls::Source* tls) {
  const absl::StatusOr<raft::PeerUrl> url = raft::ParsePeerUrl(peer_url);
  if (!url.ok() || !url->path.empty()) return false;
  const tls::Owned<BIO> socket(BIO_new_connect(url->host_and_port().c_str()));
  const tls::Owned<BIO> filter = url->tls ? NewTlsFilter(tls) : nullptr;
  if (socket == nullptr || (url->tls && filter == nullptr)) return false;
  BIO_set_nbio(socket.get(), 1);
  const std::string response = ExchangeHttp(
      url->tls ? BIO_push(filter.get(), socket.get()) : socket.get(),
      fmt::format("GET /members HTTP/1.1\r\nHost: {}\r\nConnection: close\r\n\r\n", url->host_and_port()));
  return absl::AsciiStrToLower(response).find(fmt::format("\r\nx-etcd-cluster-id: {:x}\r\n", cluster)) !=
         std::string::npos;
}

}  // namespace cairn::node::convert
