#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

namespace cairn::kv::api {

// Among `ports`, stands for all socket files on which this process listens.
inline constexpr std::uint16_t kUnixSocketPort = 0;

// Calls shutdown() on all connections that this process accepted on `ports`, so that reads and writes end at
// once. Data in the kernel's buffers is still delivered. Listening sockets are not affected.
void ShutDownConnections(const std::vector<std::uint16_t>& ports);

// Half-closes those connections, which can still receive. Returns their number.
std::size_t HalfCloseConnections(const std::vector<std::uint16_t>& ports);

// Whether one of those connections has sent data that the peer's kernel has not acknowledged.
[[nodiscard]] bool HaveUnackedBytes(const std::vector<std::uint16_t>& ports);

}  // namespace cairn::kv::api
