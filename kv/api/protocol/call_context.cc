#include "kv/api/protocol/call_context.h"

#include <absl/hash/hash.h>

#include <utility>

#include "raft/base/checksum.h"

namespace cairn::kv::api {

std::shared_ptr<ClientConnection> ClientConnection::Make(std::string address, const void* identity) {
  auto connection = std::make_shared<ClientConnection>();
  connection->last_flow.connection =
      static_cast<std::uint32_t>(absl::HashOf(address, identity) | 1);  // Never 0.
  connection->address = std::move(address);
  return connection;
}

raft::Flow ClientConnection::FlowOf(std::string_view user) {
  // A checksum, because all members must compute the same number.
  last_flow.user = user.empty() ? 0 : static_cast<std::uint32_t>(Checksum(user));
  return last_flow;
}

}  // namespace cairn::kv::api
