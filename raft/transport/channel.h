#pragma once

#include <grpcpp/channel.h>
#include <grpcpp/security/credentials.h>

#include <memory>
#include <string>

#include "raft/transport/options.h"

namespace cairn::raft {

// Creates a channel to one of DialTargets(). Its connection is never shared, so bulk data on one channel does
// not delay heartbeats on another.
std::shared_ptr<grpc::Channel> DialPeer(const std::string& target, const TransportOptions& options);

// Plaintext for http://. For https:// those of `tls`, or, if that is empty, the system's CAs.
std::shared_ptr<grpc::ChannelCredentials> CredentialsOf(const PeerUrl& url, const TlsCredentialsFor& tls);

// The size of the largest gRPC message that a member sends.
std::size_t MaxReceiveBytes(const TransportOptions& options);

}  // namespace cairn::raft
