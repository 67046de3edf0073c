#pragma once

#include <absl/status/status.h>
#include <grpcpp/security/credentials.h>

#include <functional>
#include <memory>
#include <string>

#include "kv/tls/pem.h"

namespace cairn::kv::tls {

// Verifies a server's certificate chain for the dialled host. Runs on gRPC's threads.
using ServerCheck = std::function<absl::Status(const std::string& host, const std::string& chain_pem)>;

// Returns gRPC channel credentials in which `check` replaces all of gRPC's verification. `own` may be empty.
// `protocol_carrier` comes from MakeProtocolCarrier().
std::shared_ptr<grpc::ChannelCredentials> MakeDialCredentials(const KeyPair& own,
                                                              const std::string& protocol_carrier,
                                                              ServerCheck check);

}  // namespace cairn::kv::tls
