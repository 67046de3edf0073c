#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>
#include <netinet/in.h>

#include <cstdint>
#include <vector>

#include "raft/base/unique_fd.h"

namespace cairn::jepsen {

// Returns a socket that is bound to this loopback port.
absl::StatusOr<UniqueFd> BindPort(std::uint16_t port);

// Fails if a server could not listen on this loopback port.
absl::Status CheckPort(std::uint16_t port);

// Connects to this loopback port. Unlike CheckPort(), that cannot keep a starting server from binding it.
[[nodiscard]] bool AcceptsConnections(std::uint16_t port);

sockaddr_in Loopback(std::uint16_t port);

// Reserves a port among the clusters of this network namespace, until this process exits. Returns false if
// another has it. A port is unbound while its server is down, so binding it does not tell.
[[nodiscard]] bool TryReservePort(std::uint16_t port);

// Finds unused ports below the ephemeral range, so that no outgoing connection takes one while its server is
// down. Reserves them.
absl::StatusOr<std::vector<std::uint16_t>> FreePorts(std::size_t count);

}  // namespace cairn::jepsen
