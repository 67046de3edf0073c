#include "cmd/cairnctl/cli/destination.h"

#include <utility>

#include "raft/base/status.h"

namespace cairn::ctl {

void Destination::AddFlags(FlagSet& flags) {
  flags.Add("dest-cert", &tls_.options.cert_file, "as --cert, for the destination")
      .Add("dest-key", &tls_.options.key_file, "as --key, for the destination")
      .Add("dest-cacert", &tls_.options.ca_file, "as --cacert, for the destination")
      .Add("dest-user", &user_, "name[:password] for the destination")
      .Add("dest-password", &password_, "password for the destination")
      .Add("dest-insecure-transport", &tls_.insecure_transport,
           "as --insecure-transport, for the destination");
}

absl::StatusOr<kv::etcd::compare::EtcdEndpoints> Destination::Resolve(CommandContext& context,
                                                                      const std::string& addresses) const {
  CAIRN_ASSIGN_OR_RETURN(const kv::client::TlsCredentials tls, tls_.Load());
  auto endpoints = kv::client::ParseEndpoints(addresses, tls);
  if (!endpoints.ok()) return BadArguments(std::string(MessageOf(endpoints.status())));
  CAIRN_ASSIGN_OR_RETURN(const auto channel, context.DestinationOptions({user_, password_}));
  kv::etcd::compare::EtcdEndpoints access{
      .urls = {}, .tls = tls, .channel = channel, .call = context.call_options()};
  for (const kv::client::Endpoint& endpoint : *endpoints) access.urls.push_back(endpoint.name);
  return access;
}

absl::StatusOr<std::unique_ptr<kv::client::Client>> Destination::Connect(CommandContext& context,
                                                                         const std::string& addresses) const {
  CAIRN_ASSIGN_OR_RETURN(const kv::etcd::compare::EtcdEndpoints access, Resolve(context, addresses));
  return Connect(access);
}

absl::StatusOr<std::unique_ptr<kv::client::Client>> Destination::Connect(
    const kv::etcd::compare::EtcdEndpoints& access) {
  std::vector<kv::client::Endpoint> endpoints;
  for (const std::string& url : access.urls) {
    CAIRN_ASSIGN_OR_RETURN(endpoints.emplace_back(), kv::client::ParseEndpoint(url, access.tls));
    endpoints.back().name += CommandContext::kDestinationSuffix;
  }
  return std::make_unique<kv::client::Client>(std::move(endpoints), access.channel);
}

}  // namespace cairn::ctl
