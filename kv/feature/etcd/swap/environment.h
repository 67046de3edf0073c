#pragma once

#include <absl/status/statusor.h>

#include <functional>
#include <memory>
#include <string>

#include "kv/api/backend/options.h"
#include "kv/api/port/net/acceptor.h"
#include "kv/apply/database.h"
#include "kv/config/settings.h"
#include "kv/tls/source.h"
#include "raft/transport/peer_url.h"

namespace cairn::kv::etcd::swap {

// The parts of a member's configuration that a conversion uses.
struct SwapEnvironment {
  ApiOptions api;  // Only the listen addresses are used.
  DatabaseOptions database;
  std::shared_ptr<tls::CredentialsSource> peer_tls;  // May be null.
  raft::TlsCredentialsFor peer_credentials;
  std::function<void()> reload_tls;
  api::Acceptor::Options peer_listener;
};

}  // namespace cairn::kv::etcd::swap
