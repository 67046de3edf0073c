#pragma once

#include <cstdint>
#include <optional>

namespace cairn::node {

// Hands a little of what a burst has left free back to the system; tcmalloc alone would keep it for as long
// as the node is idle. To be called several times a second. While the heap exceeds half of `memory_limit`,
// pages go back as soon as they are free.
void TrimHeap(std::optional<std::uint64_t> memory_limit);

// Hands back all that is free, while others wait: for after the start, which has read whole segments of the
// log.
void TrimHeapAtOnce();

}  // namespace cairn::node
