#pragma once

#include <string>

#include "cmd/cairnctl/cli/session.h"
#include "cmd/cairnctl/support/requests.h"

namespace cairn::ctl {

// Puts what the file says, in its order: on each line a key, a tab and the value. "-" is standard input. The
// exit code.
int PutFile(Session& session, const std::string& path, const PutFlags& flags);

}  // namespace cairn::ctl
