#pragma once

#include <array>
#include <cstddef>
#include <string_view>
#include <vector>

#include "kv/telemetry/usage/load.h"

namespace cairn::kv::usage {

// The Space-Saving sketch (Metwally et al., 2005), split by hash into small sets so that an update takes
// constant time and allocates nothing. A name with over an eighth of its set's weight is always present:
// about 0.4 % of the total. Its load counts from when it last entered, so it is never overstated.
class HeavyHitters {
 public:
  struct Entry {
    Load load;
    ShortName name;
  };

  void Add(std::string_view name, const Load& load);
  void Clear();
  [[nodiscard]] std::vector<Entry> Entries() const;

 private:
  static constexpr std::size_t kSets = 32;
  static constexpr std::size_t kWays = 8;
  struct Set {
    std::array<std::size_t, kWays> hashes{};
    std::array<double, kWays> weights{};  // Includes the weight of the evicted names. 0: unused.
    std::array<Entry, kWays> entries{};
  };

  std::array<Set, kSets> sets_{};
};

}  // namespace cairn::kv::usage
