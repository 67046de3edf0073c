#pragma once

#include <absl/status/status.h>
#include <grpcpp/security/credentials.h>

#include <functional>
#include <memory>
#include <string>

#include "kv/tls/pem.h"

namespace cairn::tls {

// Decides on a server from the host that was dialled and the certificates that it sent. On gRPC's threads.
using ServerCheck = std::function<absl::Status(const std::string& host, const std::string& chain_pem)>;

// gRPC runs the handshake, and `check` replaces all of its verification. `own` may be empty.
// `protocol_carrier` comes from MakeProtocolCarrier().
std::shared_ptr<grpc::ChannelCredentials> MakeDialCredentials(const KeyPair& own,
                                                              const std::string& protocol_carrier,
                                                              ServerCheck check);

}  // namespace cairn::tls
