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

absl::StatusOr<std::unique_ptr<kv::client::Client>> Destination::Connect(CommandContext& context,
                                                                         const std::string& addresses) const {
  CAIRN_ASSIGN_OR_RETURN(const kv::client::TlsCredentials tls, tls_.Load());
  auto endpoints = kv::client::ParseEndpoints(addresses, tls);
  if (!endpoints.ok()) return BadArguments(std::string(MessageOf(endpoints.status())));
  CAIRN_ASSIGN_OR_RETURN(const auto channel, context.DestinationOptions({user_, password_}));
  for (kv::client::Endpoint& endpoint : *endpoints) endpoint.name += CommandContext::kDestinationSuffix;
  return std::make_unique<kv::client::Client>(*std::move(endpoints), channel);
}

}  // namespace cairn::ctl
