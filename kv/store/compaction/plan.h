#pragma once

#include <cstdint>
#include <variant>
#include <vector>

#include "kv/model/revision.h"
#include "kv/store/options.h"

// What the compactor does next, as a function of its inputs (docs/internals/store.md). Nothing here touches
// the store.
namespace cairn::kv::compaction {

struct Facts {
  Revision compacted = kNeverCompacted;
  Revision awaited = kNeverCompacted;  // By a physical compaction.
  std::uint64_t requests = 0;          // Defragmentations so far.
  std::uint64_t ticks = 0;
  Room room = {};
  std::uint64_t flushes = 0;
  std::uint64_t store_bytes = 0;
  std::uint64_t scan_bytes = 0;           // What a scan would read; 0 if that is too little to matter.
  std::uint64_t died_bytes = UINT64_MAX;  // At most, from Status::scanned to `compacted`.
  bool reads_skip_dead_rows = false;      // So many that their removal is cheaper.
};

// Invariant: reclaimed <= scanned <= removed <= Facts::compacted, and reclaimed <= done <= removed.
struct Status {
  Revision removed = kNeverCompacted;    // The index is written, and the stamps are deleted, below it.
  Revision scanned = kNeverCompacted;    // `dead_bytes` is as of this compact revision.
  Revision done = kNeverCompacted;       // All work that this compact revision is worth has been tried.
  Revision reclaimed = kNeverCompacted;  // The same, and the work included a scan.
  std::uint64_t served = 0;              // Of Facts::requests.
  std::uint64_t dead_bytes = 0;
  Room room = {};            // For which tables were last chosen.
  std::uint64_t tried = 0;   // Facts::ticks at that time.
  std::uint64_t merged = 0;  // Facts::flushes when small tables were last merged.
  // Why tables of dead records are left. They are tried again at each tick.
  enum class Obstacle : std::uint8_t { kNone, kPinned, kEngineIsBusy, kLacksSpace };
  Obstacle obstacle = Obstacle::kNone;
  bool damaged = false;  // A damaged member keeps voting, so damage only ends the scans and rewrites.
};

struct Idle {};
// Waits for the index, and deletes the stamps.
struct Removing {
  Revision target;
};
// Finds the live records.
struct Scanning {
  std::uint64_t requests = 0;
};
// Unlinks and rewrites the tables that hold dead records.
struct Reclaiming {
  std::uint64_t requests = 0;
  int pauses = 0;
};
// Removes the rows of deleted keys from one range of the index.
struct Sweeping {
  int pauses = 0;
};
// Merges small tables.
struct Merging {};
using State = std::variant<Idle, Removing, Scanning, Reclaiming, Sweeping, Merging>;

// How one step of a state's work has ended.
enum class Outcome : std::uint8_t { kWorked, kEnded, kPinned, kEngineIsBusy, kLacksSpace, kFoundDamage };

// The state that follows Idle. It is Idle again if nothing is due.
[[nodiscard]] State Choose(const Facts& facts, const Status& status);
// The state after a step, with the new `status`. REQUIRES: `state` is not Idle.
[[nodiscard]] State Advance(const State& state, Outcome outcome, const Facts& facts, Status& status);

// Whether Status::dead_bytes lacks something that is about to be counted.
[[nodiscard]] bool IsCounting(const State& state, const Facts& facts, const Status& status);

// The bytes of the records that writes have replaced or deleted, as a total at some revisions. They die when
// the compact revision passes those writes.
class ReplacedBytes {
 public:
  // REQUIRES: neither value is below that of the last call.
  void Add(Revision revision, std::uint64_t total);
  // An upper bound for the revisions in (from, to]. UINT64_MAX if the totals do not cover them.
  [[nodiscard]] std::uint64_t Between(Revision from, Revision to) const;

 private:
  struct Total {
    Revision revision;
    std::uint64_t bytes = 0;
  };
  std::vector<Total> totals_;  // Ascending.
};

}  // namespace cairn::kv::compaction
