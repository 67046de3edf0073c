#pragma once

#include <sys/types.h>

#include <cstdint>
#include <optional>
#include <vector>

namespace cairn::jepsen {

// Finds the process that owns the loopback TCP connection from `port` to `to_port`, if it is still open. The
// candidates must belong to this user, unless the caller is root.
std::optional<pid_t> FindDialer(std::uint16_t port, std::uint16_t to_port, const std::vector<pid_t>& among);

}  // namespace cairn::jepsen
