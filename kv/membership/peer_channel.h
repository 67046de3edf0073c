#pragma once

#include <absl/status/statusor.h>
#include <grpcpp/channel.h>

#include <memory>
#include <string>

#include "raft/transport/peer_url.h"

namespace cairn::kv {

// A connection to a member's peer port, for questions about the membership. InvalidArgument for a URL that
// nobody can dial.
absl::StatusOr<std::shared_ptr<grpc::Channel>> DialMember(const std::string& peer_url,
                                                          const raft::TlsCredentialsFor& tls);

}  // namespace cairn::kv
