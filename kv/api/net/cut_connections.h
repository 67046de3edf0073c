#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

namespace cairn::kv::api {

// Among `ports`, stands for all socket files on which this process listens.
inline constexpr std::uint16_t kUnixSocketPort = 0;

// Ends, as far as the kernel goes, all connections of this process that were accepted on one of `ports`:
// whoever reads or writes one of them sees its end at once. What the kernel has taken is still delivered, and
// sockets that listen on `ports` go on.
void CutConnections(const std::vector<std::uint16_t>& ports);

// Says on all of them that nothing more will be sent, and goes on receiving: the other side reads what it was
// sent, then the end. How many there are.
std::size_t FinishConnections(const std::vector<std::uint16_t>& ports);

// Whether something that was written to one of them has not been confirmed by the other side's kernel.
[[nodiscard]] bool HaveUnconfirmed(const std::vector<std::uint16_t>& ports);

}  // namespace cairn::kv::api
