#include "cmd/cairnd/heap.h"

#ifdef CAIRN_WITH_TCMALLOC
#include <gperftools/malloc_extension.h>
#endif

#include <cstddef>

namespace cairn::kv::node {

void TrimHeap([[maybe_unused]] std::optional<std::uint64_t> memory_limit) {
#ifdef CAIRN_WITH_TCMALLOC
  constexpr std::size_t kRetainedBytes = 64 << 20;  // Reused by the next memtables and key tables.
  constexpr std::size_t kReleaseBytes = 4 << 20;    // Page allocations block during a release.
  MallocExtension& heap = *MallocExtension::instance();
  const auto bytes = [&heap](const char* property) {
    std::size_t value = 0;
    return heap.GetNumericProperty(property, &value) ? value : 0;
  };
  const bool tight = memory_limit && bytes("generic.total_physical_bytes") > *memory_limit / 2;
  if (memory_limit) heap.SetNumericProperty("tcmalloc.aggressive_memory_decommit", tight ? 1 : 0);
  if (tight) {
    heap.ReleaseToSystem(4 * kReleaseBytes);
  } else if (bytes("tcmalloc.pageheap_free_bytes") > kRetainedBytes) {
    heap.ReleaseToSystem(kReleaseBytes);
  }
#endif
}

void ReleaseFreeHeap() {
#ifdef CAIRN_WITH_TCMALLOC
  MallocExtension::instance()->ReleaseFreeMemory();
#endif
}

}  // namespace cairn::kv::node
