#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <cstdint>
#include <string_view>
#include <vector>

#include "raft/base/unique_fd.h"

namespace cairn::jepsen {

// Returns a socket that is bound to this loopback port.
absl::StatusOr<UniqueFd> BindPort(std::uint16_t port);

// Fails if a server could not listen on this loopback port.
absl::Status CheckPort(std::uint16_t port);

// Takes a lock of this name among the processes of the network namespace, and holds it until this process
// exits. Returns false if another has it.
[[nodiscard]] bool TryLockName(std::string_view name);

// Finds unused ports below the ephemeral range, so that no outgoing connection takes one while its server is
// down. No other call, in any process, returns them again until this process exits.
absl::StatusOr<std::vector<std::uint16_t>> FreePorts(std::size_t count);

}  // namespace cairn::jepsen
