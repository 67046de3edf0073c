#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <cstdint>
#include <vector>

namespace cairn::jepsen {

// An error that says who has it, if a server could not listen on it.
absl::Status CheckPort(std::uint16_t port);

// Ports on which nobody listens. They are below those that the kernel gives to outgoing connections, so that
// none is taken while a killed server is away. Other programs may look for ports in the same way: it begins
// at a random one.
absl::StatusOr<std::vector<std::uint16_t>> FreePorts(std::size_t count);

}  // namespace cairn::jepsen
