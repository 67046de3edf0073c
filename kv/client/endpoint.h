#pragma once

#include <absl/status/statusor.h>
#include <grpcpp/channel.h>
#include <grpcpp/support/channel_arguments.h>

#include <chrono>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "kv/client/tls.h"

namespace cairn::kv::client {

// A member's client address.
struct Endpoint {
  std::string name;              // As the user wrote it; used in messages.
  std::string target;            // The gRPC target: host:port or unix:path.
  TlsCredentials tls = nullptr;  // Null: plaintext.
};

// As in etcdctl, the scheme decides on TLS. InvalidArgument says what is wrong with any other form.
//   host:port, unix://path            TLS if `tls` is given.
//   https://host:port, unixs://path   Always TLS; without `tls`, verified against the system's CAs.
//   http://host:port                  Never TLS.
absl::StatusOr<Endpoint> ParseEndpoint(std::string_view text, const TlsCredentials& tls = nullptr);

// A list separated by commas.
absl::StatusOr<std::vector<Endpoint>> ParseEndpoints(std::string_view list,
                                                     const TlsCredentials& tls = nullptr);

struct ChannelOptions {
  // How long one attempt to connect may take.
  std::chrono::milliseconds dial_timeout{2000};
  // An idle connection is pinged after this time, and closed if the ping times out. etcd-compatible servers
  // reject pings less than 5 s apart.
  std::chrono::milliseconds keepalive_time{6000};
  std::chrono::milliseconds keepalive_timeout{4000};
  // Use a dedicated connection instead of sharing one with other channels to the same address.
  bool own_connection = false;
  // A Client logs in as this user on first use, and again when its token is rejected. Empty: no login.
  std::string user = {};
  std::string password = {};
  // Sent in place of a login, and never renewed: for example a JWT from another issuer.
  std::string token = {};
};

// For callers that create channels themselves. Never null.
std::shared_ptr<grpc::ChannelCredentials> CredentialsOf(const Endpoint& endpoint);

// For callers that create channels themselves: a name in /etc/hosts then resolves while DNS is down.
void ConfigureResolver(const Endpoint& endpoint, grpc::ChannelArguments& arguments);

// Does not connect yet. Messages of any size are received: the server bounds what it sends.
std::shared_ptr<grpc::Channel> MakeChannel(const Endpoint& endpoint, const ChannelOptions& options);

}  // namespace cairn::kv::client
