#pragma once

#include <cstddef>
#include <vector>

#include "kv/client/retry.h"

namespace cairn::kv::client {

// Orders endpoints by recent health. Reads no clock; not thread-safe.
//
// The endpoint that responded last is preferred, which keeps its connection warm. A failed endpoint is
// avoided with exponential backoff, but never dropped. If all have failed, the earliest backoff to end comes
// first.
class HealthMemory {
 public:
  explicit HealthMemory(std::size_t endpoints, std::size_t first = 0);

  // All endpoints, most promising first.
  std::vector<std::size_t> Order(SteadyTime now) const;

  void Succeeded(std::size_t endpoint);
  void Failed(std::size_t endpoint, SteadyTime now);

 private:
  struct Record {
    int failures = 0;      // In a row.
    SteadyTime bad_until;  // End of the backoff; valid if failures > 0.
  };
  std::vector<Record> records_;
  std::size_t preferred_;  // The last to respond. Invariant: preferred_ < records_.size().
};

}  // namespace cairn::kv::client
