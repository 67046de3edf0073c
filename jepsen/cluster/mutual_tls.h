#pragma once

#include <absl/status/statusor.h>

#include <string>
#include <vector>

#include "kv/client/tls.h"

namespace cairn::jepsen {

// What one node and its clients need for mutual TLS on the client and peer ports.
struct MutualTls {
  std::vector<std::string> server_flags;  // For cairnd and etcd alike.
  kv::client::TlsCredentials client;
};

// Issues the certificates that `directory` lacks. Nodes that share the directory share the CA.
absl::StatusOr<MutualTls> PrepareMutualTls(const std::string& directory, const std::string& host);

}  // namespace cairn::jepsen
