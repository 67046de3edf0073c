#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "cmd/cairnctl/cli/command.h"

// How the command line differs when the program runs as etcdctl or etcdutl.
namespace cairn::ctl {

// Returns the only command or group that the last word of `path` abbreviates, as "compact" does "compaction".
// Otherwise returns `path`.
std::string ExpandAbbreviation(CliCommands commands, const std::string& path);

// Why cairn lacks this command of etcd's tools. Empty for any other path.
std::string_view WhyUnsupported(std::string_view path);

// Hides the variables that etcd's tool does not read for the command at `path`.
Environment EtcdEnvironment(kv::ProgramName program, std::string_view path, Environment environment);

// etcdutl's flags that tune bbolt. They have no effect.
struct BoltFlags {
  std::chrono::milliseconds lock_timeout{0};
  std::int64_t map_bytes = 0;

  void AddTo(FlagSet& flags);
};

}  // namespace cairn::ctl
