#pragma once

#include <sys/types.h>

#include <vector>

namespace cairn::ctl {

// Returns the descendants of this process, parents before their children. Includes zombies. Empty unless
// /proc shows this process's PID namespace.
std::vector<pid_t> Descendants();

}  // namespace cairn::ctl
