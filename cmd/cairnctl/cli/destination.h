#pragma once

#include <absl/strings/str_split.h>

#include <memory>
#include <string>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/cli/command_context.h"
#include "kv/feature/etcd/compare/members.h"

namespace cairn::ctl {

// The second cluster of a command, with its --dest-* flags.
class Destination {
 public:
  void AddFlags(FlagSet& flags);
  // This and the next may ask for the password.
  absl::StatusOr<kv::etcd::compare::EtcdEndpoints> Resolve(CommandContext& context,
                                                           const std::string& addresses) const;
  absl::StatusOr<std::unique_ptr<kv::client::Client>> Connect(CommandContext& context,
                                                              const std::string& addresses) const;
  static absl::StatusOr<std::unique_ptr<kv::client::Client>> Connect(
      const kv::etcd::compare::EtcdEndpoints& access);

 private:
  TlsFlags tls_;
  std::string user_;
  std::string password_;
};

// The cluster of --endpoints. REQUIRES: CommandContext::PrepareClient() returned OK.
inline kv::etcd::compare::EtcdEndpoints AccessOf(const CommandContext& context) {
  return {.urls = absl::StrSplit(context.options().endpoints, ',', absl::SkipEmpty()),
          .tls = context.tls(),
          .channel = context.channel_options(),
          .call = context.call_options()};
}

}  // namespace cairn::ctl
