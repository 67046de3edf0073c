#pragma once

#include <absl/status/statusor.h>

#include <functional>
#include <memory>
#include <string>

#include "kv/api/backend/options.h"
#include "kv/api/net/acceptor.h"
#include "kv/apply/database.h"
#include "kv/config/settings.h"
#include "kv/tls/source.h"
#include "raft/transport/peer_url.h"

namespace cairn::node::convert {

// The parts of a member's configuration that a conversion uses.
struct Environment {
  using AddConnection = std::function<void(UniqueFd socket, const std::string& first_bytes)>;

  kv::ApiOptions api;  // For its listen addresses.
  kv::DatabaseOptions database;
  std::shared_ptr<tls::Source> peer_tls;  // May be null.
  raft::TlsCredentialsFor peer_credentials;
  std::function<void()> reload_tls;
  std::function<absl::StatusOr<std::unique_ptr<kv::api::Acceptor>>(AddConnection)> listen_for_peers;
};
// Called only if there is something to convert, with the data directory locked.
using OpenEnvironment = std::function<absl::StatusOr<Environment>()>;

// Converts the data directory if it is etcd's, and checks it if it once was. Returns the directory of the
// Raft log. May wait indefinitely for a majority. The process may be killed at any point.
absl::StatusOr<std::string> PrepareDirectory(const Settings& settings,
                                             const OpenEnvironment& open_environment);

}  // namespace cairn::node::convert
