#pragma once

#include <cstdint>

namespace cairn::jepsen {

// The fault that a failover measurement injects at the leader.
enum class LeaderFault : std::uint8_t {
  kKill,     // SIGKILL: its connections are reset.
  kPause,    // SIGSTOP: its connections stay open but silent.
  kIsolate,  // A partition from all peers. Needs a cluster with proxies.
};

}  // namespace cairn::jepsen
