#pragma once

#include <cstdint>
#include <memory>
#include <string>

namespace cairn::tls {
class Source;
}

namespace cairn::kv {

namespace api {
class TlsClients;
}

// One listener: its address, TLS credentials and protocols.
struct ListenAddress {
  std::string host;                            // A name or a literal address; empty: all interfaces.
  std::uint16_t port = 0;                      // 0: any free one (see ApiServer::ports()).
  std::shared_ptr<tls::Source> tls = nullptr;  // Null: plaintext.
  bool serves_grpc = true;
  bool serves_http = true;
  api::TlsClients* tls_clients = nullptr;  // Where its gRPC clients are registered, if anywhere.
  std::string path{};                      // A unix socket's path, in place of host and port.
};

}  // namespace cairn::kv
