#pragma once

#include <grpcpp/channel.h>
#include <grpcpp/server_builder.h>

#include <memory>
#include <string>

#include "raft/transport/options.h"

namespace cairn::raft {

// Creates a channel to one of DialTargets(). Its connection is never shared, so bulk data on one channel does
// not delay heartbeats on another.
std::shared_ptr<grpc::Channel> DialPeer(const std::string& target, const TransportOptions& options);

// Plaintext for http://. For https:// those of `tls`, or, if that is empty, the system's CAs.
std::shared_ptr<grpc::ChannelCredentials> CredentialsOf(const PeerUrl& url, const TlsCredentialsFor& tls);

// Applies the limits and timeouts of DialPeer() to the server.
void ConfigurePeerServer(const TransportOptions& options, grpc::ServerBuilder& builder);

}  // namespace cairn::raft
