#pragma once

#include <cstdint>
#include <optional>

namespace cairn::kv::node {

// Returns some free heap memory to the system; tcmalloc would keep it while the member is idle. Call several
// times a second. While the heap exceeds half of `memory_limit`, freed pages are returned immediately.
void TrimHeap(std::optional<std::uint64_t> memory_limit);

// Returns all free memory, blocking other allocations. For use after recovery, which reads whole segments.
void ReleaseFreeHeap();

}  // namespace cairn::kv::node
