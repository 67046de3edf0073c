#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "cmd/cairnctl/cli/guard_channel.h"

namespace cairn::ctl {

struct GuardOptions {
  std::vector<std::string> command = {};  // Not empty.
  bool empty_input = false;               // The command reads /dev/null instead of standard input.
  bool ends_leftovers = false;            // Its processes are ended even if it has exited by itself.
  // The time between SIGTERM and SIGKILL.
  std::chrono::milliseconds kill_after{0};
  // The same, if cairnctl has died.
  std::chrono::milliseconds kill_orphan_after{0};
  // The command is ended after this time without a heartbeat.
  std::chrono::milliseconds heartbeat_timeout{0};
};

// The body of the guard, the process between cairnctl and its command; see GuardedCommand.
// REQUIRES: the process was forked from one without threads.
[[noreturn]] void RunGuard(const GuardOptions& options, const GuardChannel& channel);

}  // namespace cairn::ctl
