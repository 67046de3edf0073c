#pragma once

#include <absl/functional/function_ref.h>
#include <absl/synchronization/mutex.h>

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>

#include "raft/base/unique_fd.h"

namespace cairn::kv::api {

// Maps each connection that the TLS relay passed to gRPC to its client's identity. gRPC exposes only a call's
// peer address, so the relay binds its end of the socket pair to a random name. The lookup uses no client
// input. Thread-safe.
class TlsClients {
 public:
  struct Client {
    std::string address;
    std::optional<std::string> common_name;  // Empty without a verified certificate.
  };
  // The client is known while a copy of this lives.
  using Registration = std::shared_ptr<const void>;

  // Null if `relay_end` cannot be named.
  Registration Register(int relay_end, Client client);
  // For a connection to a plain unix listener, whose client chooses its own address: from another network
  // namespace it can take a registered name. Such a client is disconnected, and Find() never identifies it.
  // REQUIRES: `hand_over` reads the peer's address before it returns, if ever, and does not call this object.
  void HandOverAnonymous(UniqueFd socket, absl::FunctionRef<void(UniqueFd)> hand_over);
  // `peer` is the result of grpc::ServerContext::peer().
  [[nodiscard]] std::optional<Client> Find(const std::string& peer) const;
  // The client's address, whether or not `socket` comes from the relay; empty if it has none. For display
  // only.
  [[nodiscard]] std::string AddressOf(int socket) const;

 private:
  mutable absl::Mutex mu_;
  std::unordered_map<std::string, Client> by_peer_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::kv::api
