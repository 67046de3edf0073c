#pragma once

#include <chrono>
#include <memory>
#include <optional>
#include <string>

#include "kv/api/protocol/client_metadata.h"
#include "kv/limits/shared_limit.h"
#include "raft/replica/fairness/flow.h"

namespace cairn::kv::api {

// What the calls of one connection share. Used on their poller's thread only.
struct ClientConnection {
  // Connections with the same address and `identity` are one flow.
  static std::shared_ptr<ClientConnection> Make(std::string address, const void* identity = nullptr);

  // Returns the flow of an authenticated call, and keeps it in `last_flow`.
  raft::Flow FlowOf(std::string_view user);
  [[nodiscard]] Holder HolderOf(std::string_view user) const {
    return {.user = user, .address = address, .connection = last_flow.connection};
  }

  std::string address;
  std::optional<std::string> common_name;  // Of a certificate that may identify the user.
  std::string last_user;                   // For calls that are rejected before they are authenticated.
  raft::Flow last_flow;                    // For calls that wait before they are authenticated.
};

// What is known about a call before its first message, whichever transport carries it.
struct CallContext {
  MethodIndex method = 0;
  std::shared_ptr<ClientConnection> connection = nullptr;
  ClientMetadata metadata = {};
  std::chrono::steady_clock::time_point deadline = std::chrono::steady_clock::time_point::max();
  std::string path = {};  // On the peer port, in place of `method`.
};

}  // namespace cairn::kv::api
