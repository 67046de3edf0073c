#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "jepsen/checker/analysis.h"

namespace cairn::jepsen {

// An entry of a MemberList response.
struct ListedMember {
  std::int64_t number = 0;  // Assigned by the workload; unique per add.
  std::uint64_t id = 0;     // Assigned by the cluster.
  bool is_voter = false;
};

// An operation of the members workload, on learners that are never started.
struct MemberOperation {
  enum class Kind : std::uint8_t { kAdd, kRemove, kPromote, kList };

  Call call;
  Kind kind = Kind::kList;
  std::int64_t member = 0;  // The member's number; unused for a list.
  std::uint64_t id = 0;     // Returned by an add.
  bool removed = true;      // False if a completed removal found no such member.
  std::vector<ListedMember> listed = {};
};

// Checks that the member list is linearizable: each member is added once, removed once, and never returns.
//
// Rules: "unknown member", "refused member", "removed twice", "another id", "duplicate ID", "unstarted member
// promoted", and the cycles of transactions/cycle.h for stale or conflicting lists. A member's absence from a
// list that overlaps both its add and its removal is ambiguous, and ignored.
//
// `stale_lists_are_known`: see kStaleMemberLists.
Analysis CheckMembers(std::span<const MemberOperation> history, bool stale_lists_are_known = false);

}  // namespace cairn::jepsen
