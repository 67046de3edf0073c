#pragma once

#include <cstdint>
#include <string>

namespace cairn::kv {

struct ListenAddress {
  std::string host;        // A name or a literal address; empty: all interfaces.
  std::uint16_t port = 0;  // 0: any free one (see ApiServer::ports()).
};

}  // namespace cairn::kv
