#pragma once

#include <absl/status/statusor.h>
#include <grpcpp/security/credentials.h>

#include <memory>
#include <string>

namespace cairn::kv::client {

// Paths of PEM files.
struct TlsOptions {
  std::string ca_file = {};    // The CAs that sign server certificates; empty: those of the system.
  std::string cert_file = {};  // The client certificate, then its intermediates; empty: none is presented.
  std::string key_file = {};   // The certificate's unencrypted private key.
  bool insecure_skip_verify = false;  // Accept any server certificate.
  std::string server_name = {};  // Server certificates must be valid for it; empty: for the endpoint's host.

  bool operator==(const TlsOptions&) const = default;
};

// Shared by the endpoints and channels that use them; null: no TLS.
using TlsCredentials = std::shared_ptr<grpc::ChannelCredentials>;

// Reads and validates the files; the result goes to ParseEndpoints() and is never null. InvalidArgument names
// the file that cannot be used. Servers are verified by the rules of etcd's Go client. A new connection uses
// files that have changed since, or the last usable ones while they are incomplete.
absl::StatusOr<TlsCredentials> LoadTls(const TlsOptions& options);

}  // namespace cairn::kv::client
