#pragma once

#include <cstdint>
#include <memory>
#include <string>

namespace cairn::kv::tls {
class CredentialsSource;
}

namespace cairn::kv {

namespace api {
struct ListeningSocket;
}

// One listener: its address, TLS credentials and protocols.
struct ListenAddress {
  std::string host;        // A name or a literal address; empty: all interfaces.
  std::uint16_t port = 0;  // 0: any free one (see ApiServer::ports()).
  std::shared_ptr<tls::CredentialsSource> tls = nullptr;  // Null: plaintext.
  bool serves_grpc = true;
  bool serves_http = true;
  bool prefers_http2 = false;                            // In ALPN, if the client offers HTTP/1.1 too.
  std::string path{};                                    // A unix socket's path, in place of host and port.
  std::weak_ptr<const api::ListeningSocket> bound = {};  // Set by BindSockets().
};

}  // namespace cairn::kv
