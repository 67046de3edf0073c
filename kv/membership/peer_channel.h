#pragma once

#include <absl/status/statusor.h>
#include <grpcpp/channel.h>

#include <memory>
#include <string>

#include "raft/transport/peer_url.h"

namespace cairn::kv {

// Opens a channel for unary calls to a member's peer port. InvalidArgument for a malformed URL.
absl::StatusOr<std::shared_ptr<grpc::Channel>> DialMember(const std::string& peer_url,
                                                          const raft::TlsCredentialsFor& tls);

}  // namespace cairn::kv
