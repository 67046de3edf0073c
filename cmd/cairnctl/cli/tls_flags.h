#pragma once

#include <absl/status/statusor.h>

#include "cmd/cairnctl/cli/flags.h"
#include "kv/client/tls.h"

namespace cairn::ctl {

// The TLS flags for one cluster.
struct TlsFlags {
  kv::client::TlsOptions options;
  bool insecure_transport = true;

  // Null if no flag asks for TLS.
  absl::StatusOr<kv::client::TlsCredentials> Load() const;
};

// Rejects `--cacert ""` and the like, as etcdctl does: an unset shell variable must not turn TLS off.
absl::Status CheckTlsPaths(const FlagSet& flags);

}  // namespace cairn::ctl
