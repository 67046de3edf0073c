#pragma once

#include <absl/status/statusor.h>

#include <string>
#include <vector>

#include "kv/client/tls.h"

namespace cairn::jepsen {

// Mutual TLS settings for one member's client and peer ports, and for its clients.
struct MutualTls {
  std::vector<std::string> server_flags;  // For cairnd and etcd alike.
  kv::client::TlsCredentials client;
};

// The files of the user root among the certificates in `directory`.
kv::client::TlsOptions RootCertificateIn(const std::string& directory);

// Issues the certificates that `directory` lacks. Members that share the directory share the CA.
absl::StatusOr<MutualTls> PrepareMutualTls(const std::string& directory, const std::string& host);

}  // namespace cairn::jepsen
