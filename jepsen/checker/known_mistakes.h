#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "jepsen/history/operation.h"

namespace cairn::jepsen {

// A known bug of a server. If a history's header names it, the checkers count its occurrences and mention
// them in the verdict instead of failing.
struct KnownMistake {
  std::string_view name;
  std::string_view target;  // The affected server, as in `cairn-torture run --target`.
  std::string_view words;   // Shown in the verdict.
};

// A watch that resumes exactly at the compact revision misses the deletions of that revision, because
// compaction drops their tombstones.
inline constexpr KnownMistake kCompactionHidesDeletions{
    .name = "compaction-hides-deletions",
    .target = "etcd",
    .words =
        "a watch missed a delete at the compact revision (etcd's "
        "issues 18089 and 19179)"};

// A requested progress notification carries the store's revision instead of the stream's.
inline constexpr KnownMistake kProgressAheadOfEvents{
    .name = "progress-ahead-of-events",
    .target = "etcd",
    .words = "an event came after progress beyond it was reported (etcd's issue 15220)"};

// Before 3.5, MemberList is always served from local state.
inline constexpr KnownMistake kStaleMemberLists{
    .name = "stale-member-lists",
    .target = "etcd",
    .words = "stale member lists (not linearizable before etcd 3.5)"};

// Renewals exist only in the leader's memory. A paused leader resumes and revokes leases that its successor
// has renewed.
inline constexpr KnownMistake kFaultsLoseRenewals{
    .name = "faults-lose-renewals",
    .target = "etcd",
    .words = "a lease ended around a fault as if it had not been renewed (etcd's issue 15247)"};

// Permissions are checked only when a watch is created.
inline constexpr KnownMistake kWatchOutlivesPermission{
    .name = "watch-outlives-permission",
    .target = "etcd",
    .words = "a watch delivered an event written after its permission was revoked"};

// The names of the target's known bugs, for the history header.
std::vector<std::string> KnownMistakesOf(std::string_view target);

bool IsKnown(const KnownMistake& mistake, const Header& header);

}  // namespace cairn::jepsen
