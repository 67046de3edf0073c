#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace cairn::ctl {

// What one member said of its state, all of the same entry and revision. Nothing: it did not say.
struct MemberState {
  std::string endpoint;
  std::string failure = {};  // Why it did not answer.
  std::string finding = {};  // What it has found to be wrong with its data itself.
  std::optional<std::uint64_t> digest = {};
  std::optional<std::uint32_t> hash = {};
  bool learner = false;  // It tells no hash, as in etcd: its digest has to do.
};

struct StateVerdict {
  std::string text;      // A line for each member.
  bool equal = false;    // All answered, have the same, and have found nothing.
  bool damaged = false;  // Some differ, or have found something.
};

// Whoever differs from the majority of all of them is wrong; without one they are told to differ.
StateVerdict JudgeStates(const std::vector<MemberState>& members);

}  // namespace cairn::ctl
