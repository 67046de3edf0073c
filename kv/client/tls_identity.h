#pragma once

#include <absl/status/statusor.h>
#include <grpcpp/security/credentials.h>

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "kv/tls/identity.h"

namespace cairn::kv::client {

// The deleter of the credentials that WithIdentity() returns. TlsCredentials is a plain shared_ptr, and this
// is how one carries more than gRPC's object.
struct LoadedTls {
  std::shared_ptr<grpc::ChannelCredentials> credentials;
  tls::IdentitySource identity;
  // For connections without gRPC. Only LoadTls() sets it.
  std::function<absl::Status(const std::string& host, const std::string& chain_pem)> check_server = nullptr;

  void operator()(grpc::ChannelCredentials* /*owned_above*/) { credentials.reset(); }
};

// Makes IdentityOf() work for `credentials`, so that errors say why a server rejects the certificate.
inline absl::StatusOr<std::shared_ptr<grpc::ChannelCredentials>> WithIdentity(
    std::shared_ptr<grpc::ChannelCredentials> credentials, tls::IdentitySource identity) {
  grpc::ChannelCredentials* const pointer = credentials.get();
  if (pointer == nullptr) return absl::InternalError("gRPC rejected the TLS options");
  return std::shared_ptr<grpc::ChannelCredentials>(
      pointer, LoadedTls{.credentials = std::move(credentials), .identity = std::move(identity)});
}

// The client certificate, or null. Nothing unless WithIdentity() made `credentials`.
inline std::optional<std::shared_ptr<const tls::Identity>> IdentityOf(
    const std::shared_ptr<grpc::ChannelCredentials>& credentials) {
  const LoadedTls* const loaded = std::get_deleter<LoadedTls>(credentials);
  return loaded != nullptr ? std::optional(loaded->identity()) : std::nullopt;
}

}  // namespace cairn::kv::client
