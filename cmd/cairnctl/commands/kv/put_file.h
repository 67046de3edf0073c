#pragma once

#include <string>

#include "cmd/cairnctl/cli/session.h"
#include "cmd/cairnctl/cli/text_input.h"
#include "cmd/cairnctl/commands/kv/requests.h"

namespace cairn::ctl {

// Puts what the file says, in its order: on each line a key, a tab and the value. "-" is standard input. The
// exit code. Text is validated to its end before the first write.
int PutFile(Session& session, const std::string& path, const PutFlags& flags, LineReader::Mode mode);

}  // namespace cairn::ctl
