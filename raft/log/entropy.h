#pragma once

#include <cstdint>
#include <random>

namespace cairn {

// A random number from the operating system. Deterministic code must use Rng instead. Thread-safe.
inline std::uint64_t RandomNonZero() {
  std::random_device device;
  return std::uniform_int_distribution<std::uint64_t>(1)(device);
}

}  // namespace cairn
