#pragma once

#include <cstdint>
#include <random>

namespace cairn {

// From the system, so different in each run: for the edges. What has to repeat draws from an Rng.
// Thread-safe.
inline std::uint64_t RandomNonZero() {
  std::random_device device;
  return std::uniform_int_distribution<std::uint64_t>(1)(device);
}

}  // namespace cairn
