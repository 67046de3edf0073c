#pragma once

#include <cstdint>

namespace cairn::jepsen {

// How a leader is put out of action.
enum class Blow : std::uint8_t {
  kKill,    // SIGKILL: its connections are reset.
  kFreeze,  // SIGSTOP: they stay, and are silent.
  kCutOff,  // It runs on, and nothing passes between it and the others. Not in a bare cluster.
};

}  // namespace cairn::jepsen
