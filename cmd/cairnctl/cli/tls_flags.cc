#include "cmd/cairnctl/cli/tls_flags.h"

#include <fmt/format.h>

#include "cmd/cairnctl/cli/exit_code.h"
#include "raft/base/status.h"

namespace cairn::ctl {

absl::StatusOr<kv::client::TlsCredentials> TlsFlags::Load() const {
  if (insecure_transport && options == kv::client::TlsOptions()) return kv::client::TlsCredentials();
  absl::StatusOr<kv::client::TlsCredentials> credentials = kv::client::LoadTls(options);
  if (!credentials.ok()) return BadArguments(std::string(MessageOf(credentials.status())));
  return credentials;
}

absl::Status CheckTlsPaths(const FlagSet& flags) {
  for (const FlagSet::Flag& flag : flags.flags()) {
    for (const char* name : {"cacert", "cert", "key", "dest-cacert", "dest-cert", "dest-key"}) {
      if (flag.name == name && flag.set && std::get<std::string*>(flag.target)->empty()) {
        return BadArguments(fmt::format("empty string is passed to --{} option", name));
      }
    }
  }
  return absl::OkStatus();
}

}  // namespace cairn::ctl
