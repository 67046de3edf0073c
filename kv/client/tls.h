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
  std::string key_file = {};   // Its unencrypted private key.
  bool insecure_skip_verify = false;  // Accept any server certificate.

  bool operator==(const TlsOptions&) const = default;
};

// Shared by the endpoints and channels that use them; null: no TLS.
using TlsCredentials = std::shared_ptr<grpc::ChannelCredentials>;

// Reads and validates the files, once; the result goes to ParseEndpoints() and is never null. InvalidArgument
// names the file that cannot be used.
absl::StatusOr<TlsCredentials> LoadTls(const TlsOptions& options);

}  // namespace cairn::kv::client
