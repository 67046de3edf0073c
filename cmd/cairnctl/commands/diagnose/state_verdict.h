#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace cairn::ctl {

// One member's digest and history hash, taken at the same index and revision on all members.
struct MemberState {
  std::string endpoint;
  std::string failure = {};  // The RPC error, if any.
  std::string finding = {};  // Corruption that the member detected itself.
  std::optional<std::uint64_t> digest = {};
  std::optional<std::uint32_t> hash = {};
  bool digest_only = false;       // Neither a learner, as in etcd, nor a caller without root gets a hash.
  bool unconfirmed_copy = false;  // It only repeats the state of its source, so it counts for no majority.
};

struct StateVerdict {
  std::string text;      // A line for each member.
  bool equal = false;    // All members responded, agree, and report no corruption.
  bool damaged = false;  // Members differ, or one reports corruption.
};

// Blames members that differ from the majority of all members. Without a majority, reports the divergence.
StateVerdict CompareStates(const std::vector<MemberState>& members);

}  // namespace cairn::ctl
