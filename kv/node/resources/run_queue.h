#pragma once

#include <chrono>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

namespace cairn::kv::node {

// How long some threads of this process have waited for a processor. All zero where the kernel does not tell.
class RunQueueMeter {
 public:
  struct Totals {
    std::int64_t time_slices = 0;
    std::chrono::nanoseconds wait = {};
  };

  // Measures the threads that have one of the names now.
  explicit RunQueueMeter(const std::set<std::string>& thread_names);

  [[nodiscard]] Totals Read() const;

 private:
  std::vector<std::string> files_;
};

}  // namespace cairn::kv::node
