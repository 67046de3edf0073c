#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace cairn::kv::profile {

using Stack = std::vector<std::uintptr_t>;  // Addresses in this process, the innermost first.

struct Profile {
  struct Values {
    std::int64_t count = 0;
    std::int64_t amount = 0;
  };
  std::string_view count_type = {};
  std::string_view amount_type = {};
  std::string_view amount_unit = {};
  std::int64_t period = 0;  // The amount between two samples.
  std::chrono::nanoseconds duration = {};
  std::map<Stack, Values> samples = {};

  void Add(const Stack& stack, std::int64_t count, std::int64_t amount) {
    Values& values = samples[stack];
    values.count += count;
    values.amount += amount;
  }
};

// Encodes pprof's profile.proto, with function names, so that it can be read without the binary.
std::string EncodeForPprof(const Profile& profile);

}  // namespace cairn::kv::profile
