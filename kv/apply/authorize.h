#pragma once

#include <string>
#include <utility>
#include <vector>

#include "kv/auth/rights.h"
#include "kv/auth/state.h"
#include "kv/model/command.h"

namespace cairn::kv {

// Whether a user without the root role may run `command`. Appends the leases whose keys must be writable too.
bool AllowsCommand(const auth::Rights& rights, const Command& command, std::vector<LeaseId>& leases);

// Wraps the command with its sender, for the applier to authorize. Once `state` has a user, the cluster
// version allows the envelope.
inline Payload AsUser(const auth::State& state, const Principal& sender, Payload command) {
  return state.users.all().empty() ? std::move(command) : EncodeAsUser(sender, command.bytes());
}

// The same for a command that the member itself initiates.
inline Payload AsRoot(const auth::State& state, Payload command) {
  return AsUser(state, {.user = std::string(auth::kRoot)}, std::move(command));
}

}  // namespace cairn::kv
