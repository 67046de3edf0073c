#pragma once

#include "cmd/cairnd/stop_signal.h"
#include "kv/config/settings.h"

namespace cairn::kv::node {

constexpr int kExitOk = 0;
constexpr int kExitFailed = 1;
constexpr int kExitUsage = 2;
// The member was removed from its cluster and should not be restarted (deploy/cairnd.service).
constexpr int kExitRemoved = 3;

// Runs the member, and starts it again after each self-repair. Returns the exit code.
int RunMember(const Settings& settings, StopSignal& stop);

}  // namespace cairn::kv::node
