#pragma once

#include <sys/resource.h>
#include <unistd.h>

#include <utility>

namespace cairn::kv {

// Gives the calling thread about a quarter of a request thread's share of a busy core, for good. Index writes
// and compactions come in bursts, on all members at once. If they fall behind, the applier waits for them, so
// a much lower share would let other programs stall the member.
inline void UseBackgroundPriority() {
  constexpr int kNiceIncrement = 6;
  thread_local bool done = false;
  if (std::exchange(done, true)) return;
  // On Linux these concern one thread. If the call fails, the priority stays as it is.
  ::setpriority(PRIO_PROCESS, 0, ::getpriority(PRIO_PROCESS, static_cast<id_t>(::getpid())) + kNiceIncrement);
}

}  // namespace cairn::kv
