#pragma once

#include "cmd/cairnctl/cli/global_options.h"
#include "kv/feature/diagnosis/checks/commands.h"

namespace cairn::ctl {

// The flags with which a command that this one suggests reaches the same cluster, as the same user. They hold
// no password. REQUIRES: `options` are those of a context that has prepared its client.
kv::diagnosis::ConnectionFlags ConnectionFlagsOf(const GlobalOptions& options);

}  // namespace cairn::ctl
