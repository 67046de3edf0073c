#pragma once

#include <memory>
#include <string>

#include "cmd/cairnctl/cli/command.h"

namespace cairn::ctl {

// The second cluster of a command, with its --dest-* flags.
class Destination {
 public:
  void AddFlags(FlagSet& flags);
  absl::StatusOr<std::unique_ptr<kv::client::Client>> Connect(CommandContext& context,
                                                              const std::string& addresses) const;

 private:
  TlsFlags tls_;
  std::string user_;
  std::string password_;
};

}  // namespace cairn::ctl
