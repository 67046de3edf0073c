#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "cmd/cairnctl/cli/flags.h"
#include "kv/client/tls.h"
#include "kv/config/program_name.h"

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

// The flags that every command accepts.
struct GlobalOptions {
  kv::ProgramName program = kv::ProgramName::kCairn;
  std::string endpoints = "127.0.0.1:2379";
  std::string context;
  std::chrono::milliseconds dial_timeout{2000};
  std::chrono::milliseconds command_timeout{5000};
  std::chrono::milliseconds keepalive_time{6000};
  std::chrono::milliseconds keepalive_timeout{4000};
  std::string format = "simple";
  bool hex = false;
  bool debug = false;
  TlsFlags tls;
  std::string user;
  std::string password;
  std::string token;
  std::int64_t max_request_bytes = 0;
  std::int64_t max_receive_bytes = 0;
  std::string discovery_srv;
  std::string discovery_srv_name;
  bool insecure_discovery = true;

  void AddTo(FlagSet& flags);
  // Whether the program runs as etcdctl or etcdutl.
  [[nodiscard]] bool has_etcd_name() const { return program != kv::ProgramName::kCairn; }
};

using Environment = std::function<std::optional<std::string>(const std::string& name)>;

// Sets each flag from CAIRNCTL_<NAME>, else ETCDCTL_<NAME>, with dashes as underscores. Call it before
// parsing the command line, which takes precedence. REQUIRES: `flags` holds only the global flags.
absl::Status SetFromEnvironment(FlagSet& flags, const Environment& environment);

}  // namespace cairn::ctl
