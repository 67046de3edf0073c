#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "jepsen/history/operation.h"

namespace cairn::jepsen {

// What a server is known to get wrong. A history whose header names it (jepsen/README.md) is judged as any
// other but for exactly that, which is counted, and the verdict tells of it.
struct KnownMistake {
  std::string_view name;
  std::string_view target;  // Whose it is, as `cairn-torture run --target` calls it.
  std::string_view words;   // For the verdict, with the place where it is on record.
};

// A watch that waits for the very revision to which history is compacted does not hear which keys were
// deleted at it: the compaction takes the last trace of them away.
inline constexpr KnownMistake kCompactionHidesDeletions{
    .name = "compaction-hides-deletions",
    .target = "etcd",
    .words =
        "a watch missed a delete at the compact revision (etcd's "
        "issues 18089 and 19179)"};

// Progress that is asked for is reported as far as the store is, and not the stream.
inline constexpr KnownMistake kProgressAheadOfEvents{
    .name = "progress-ahead-of-events",
    .target = "etcd",
    .words = "an event came after progress beyond it was reported (etcd's issue 15220)"};

// Before 3.5 a member answers with the list that it has, whatever is asked for.
inline constexpr KnownMistake kStaleMemberLists{
    .name = "stale-member-lists",
    .target = "etcd",
    .words = "stale member lists (not linearizable before etcd 3.5)"};

// Renewals are in the leader's memory alone. One that was frozen wakes up, and ends what its successor has
// renewed.
inline constexpr KnownMistake kFaultsLoseRenewals{
    .name = "faults-lose-renewals",
    .target = "etcd",
    .words = "a lease ended around a fault as if it had not been renewed (etcd's issue 15247)"};

// Permissions are checked only when a watch is created.
inline constexpr KnownMistake kWatchOutlivesPermission{
    .name = "watch-outlives-permission",
    .target = "etcd",
    .words = "a watch delivered an event written after its permission was revoked"};

// The names of the target's, for the header.
std::vector<std::string> KnownMistakesOf(std::string_view target);

bool IsKnown(const KnownMistake& mistake, const Header& header);

}  // namespace cairn::jepsen
