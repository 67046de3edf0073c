#include "jepsen/workload/workload.h"
#include "jepsen/workload/workloads.h"

namespace cairn::jepsen {
namespace {

// Operations per second. Lock clients wait for the holder, which may pause.
constexpr double kLockMinRate = 2;
// Membership changes commit one at a time.
constexpr double kMembersMinRate = 5;
// The auth workload is paced, and a denial does not count as a success.
constexpr double kAuthMinRate = 5;
// One request of the space workload may take seconds, and holds up the others.
constexpr double kSpaceMinRate = 1;

}  // namespace

const std::vector<WorkloadKind>& WorkloadKinds() {
  static const auto& kinds = *new std::vector<WorkloadKind>{
      {"register", "get, put, compare-and-swap and delete of single keys", StartRegister},
      {"list-append", "transactions that append to lists and read them", StartListAppend},
      {"bank", "transfers between accounts, and reads of all of them", StartBank},
      {"sets", "sets that only grow, read as ranges", StartSets},
      {"counter", "increments that must return unique values", StartCounter},
      {"serializable", "local reads and snapshots are past states; no member's revision goes back",
       StartSerializable},
      {.name = "watch",
       .summary = "watches of keys and ranges, from past, current and future revisions",
       .start = StartWatch,
       .harm = "compacts their history"},
      {"lease", "leases that are renewed for a while, and then end", StartLease},
      {"contracts", "session retries, rejected transactions, old revisions, counts and detached keys",
       StartContracts},
      {"lock", "locks whose holders pause, and then write only if they still hold them", StartLock,
       /*in_mixed=*/true, kLockMinRate},
      {.name = "members",
       .summary = "add, list, promote and remove learners that are never started",
       .start = StartMembers,
       .min_rate = kMembersMinRate,
       .harm = "changes the membership"},
      {"auth", "restricted users read, write and watch while their access changes (with --secure)", StartAuth,
       /*in_mixed=*/true, kAuthMinRate, /*needs_auth=*/true},
      {"space", "fills volumes of 256 MiB, deletes at the limit and follows the runbook (alone; needs root)",
       StartSpace, /*in_mixed=*/false, kSpaceMinRate, /*needs_auth=*/false, /*fills_mib=*/256},
      {"lock-unfenced", "locks without fencing: it fails, and shows what fencing is for", StartLockUnfenced,
       /*in_mixed=*/false, kLockMinRate},
  };
  return kinds;
}

}  // namespace cairn::jepsen
