#pragma once

#include <absl/status/status.h>

#include <string>
#include <vector>

#include "cmd/cairnctl/output/printer.h"

namespace cairn::ctl {

// Runs `command` for one watch event and waits for it. Sets ETCD_WATCH_REVISION and, Go-quoted,
// ETCD_WATCH_EVENT_TYPE, ETCD_WATCH_KEY and ETCD_WATCH_VALUE. Returns an error if the command cannot start or
// fails. REQUIRES: `command` is not empty.
absl::Status RunHook(const std::vector<std::string>& command, std::int64_t revision,
                     const mvccpb::Event& event);

}  // namespace cairn::ctl
