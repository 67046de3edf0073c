#include "cmd/cairnd/heap.h"

#ifdef CAIRN_WITH_TCMALLOC
#include <gperftools/malloc_extension.h>
#endif

#include <cstddef>

namespace cairn::node {

void TrimHeap() {
#ifdef CAIRN_WITH_TCMALLOC
  constexpr std::size_t kKept = 64 << 20;   // Memtables and key tables come and go all the time.
  constexpr std::size_t kAtOnce = 4 << 20;  // Whoever needs pages meanwhile waits.
  MallocExtension& heap = *MallocExtension::instance();
  std::size_t unused = 0;
  if (heap.GetNumericProperty("tcmalloc.pageheap_free_bytes", &unused) && unused > kKept)
    heap.ReleaseToSystem(kAtOnce);
#endif
}

void TrimHeapAtOnce() {
#ifdef CAIRN_WITH_TCMALLOC
  MallocExtension::instance()->ReleaseFreeMemory();
#endif
}

}  // namespace cairn::node
