#pragma once

#include <cstdint>
#include <initializer_list>
#include <vector>

#include "raft/core/member_config.h"

namespace cairn::raft {

inline std::vector<NodeId> Ids(std::initializer_list<std::uint64_t> numbers) {
  return {numbers.begin(), numbers.end()};
}

inline MemberConfig Voters(std::initializer_list<std::uint64_t> numbers) {
  MemberConfig config;
  config.voters = Ids(numbers);
  return config;
}

}  // namespace cairn::raft
