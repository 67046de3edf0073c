#pragma once

#include <cstdint>

#include "jepsen/history/key_history.h"

namespace cairn::jepsen {

// The parameters of a simulated history.
struct SimulatedClients {
  std::uint64_t operations = 1000;
  std::uint32_t clients = 10;
  std::uint32_t keys = 1;
  std::uint32_t values = 50;  // Distinct values; 0 makes every write unique.
  std::uint32_t gets = 34;    // Percent.
  std::uint32_t swaps = 33;   // Percent; the rest are puts.
  std::uint32_t deletes = 0;  // Percent, taken from the puts.
  std::uint64_t unknown = 0;  // One write in so many has an unknown outcome; 0: none.
  bool revisions = true;      // Responses carry revisions and versions.
  bool stale_read = false;    // One get near the end returns the key's least recently held value.
  std::uint64_t seed = 1;
};

// Generates a history that is linearizable unless `stale_read` is set. Clients issue operations back to back,
// on random keys.
KeyHistory Simulate(const SimulatedClients& clients);

}  // namespace cairn::jepsen
