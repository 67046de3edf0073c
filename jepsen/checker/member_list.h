#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "jepsen/checker/call.h"
#include "jepsen/checker/judgement.h"

namespace cairn::jepsen {

// A member as a list shows it.
struct ListedMember {
  std::int64_t number = 0;  // Whom the clients mean. No two adds have the same.
  std::uint64_t id = 0;     // Whom the cluster means.
  bool votes = false;
};

// Adds a learner that nobody starts, removes it, asks for its vote, or lists all of them.
struct MemberOperation {
  enum class Kind : std::uint8_t { kAdd, kRemove, kPromote, kList };

  Call call;
  Kind kind = Kind::kList;
  std::int64_t member = 0;  // Its number, but for a list.
  std::uint64_t id = 0;     // That an add was answered.
  bool removed = true;      // Of an answered removal; false: there was no such member.
  std::vector<ListedMember> listed = {};
};

// Whether the list of members is linearizable: each is added once, removed once, and never comes back.
//
// Rules: "unknown member", "refused member", "removed twice", "another id", "duplicate ID", "vote of one
// that never ran", and the names of cycles (jepsen/checker/transactions/cycle.h) for lists that are stale or
// contradict one another. Of a list that lacks a member and lasted from before its add to its removal, nobody
// can tell which one it missed: that says nothing.
//
// `stale_lists_are_known`: of this server, and therefore excused (known_mistakes.h).
Judgement CheckMembers(std::span<const MemberOperation> history, bool stale_lists_are_known = false);

}  // namespace cairn::jepsen
