#pragma once

#include <absl/container/flat_hash_map.h>
#include <absl/container/flat_hash_set.h>

#include <cstddef>
#include <cstdint>
#include <limits>
#include <span>
#include <utility>
#include <vector>

#include "jepsen/checker/analysis.h"
#include "jepsen/checker/linearizability/budget.h"
#include "jepsen/history/key_history.h"
#include "jepsen/model/register.h"

namespace cairn::jepsen {

// Linearizability search for one key whose responses all carry a revision.
//
// Revisions fix the order of completed operations, so the search only chooses which writes of unknown outcome
// took effect, and where. It distinguishes them only by values that were read or compared. Unlike in
// ModelSearch, the branching is therefore small for any number of clients.
//
// REQUIRES: the operations are on one key, sorted by revision, passed CheckRevisionsAgainstTime() and outlive
// the search. Every completed one has a revision.
class RevisionSearch {
 public:
  RevisionSearch(std::span<const KeyOperation> operations, TextId initial);

  Validity Run(Budget& budget);

  // After kInvalid: the index of the operation that no choice got past.
  std::size_t stuck() const { return ordered_[furthest_].position; }

 private:
  using Fingerprint = std::pair<std::uint64_t, std::uint64_t>;

  // An operation with a known revision.
  struct Ordered {
    KeyOperation operation;
    std::size_t position = 0;
    // Bounds on the invocation time and the revision of any write ordered before it.
    Nanoseconds latest = KeyOperation::kNever;
    std::int64_t max_revision = std::numeric_limits<std::int64_t>::max();
  };

  // Writes of unknown outcome with the same effect.
  struct WriteGroup {
    KeyOperation operation;
    std::vector<Nanoseconds> starts;  // Sorted. The earliest is used first: it fits wherever others do.
    std::size_t used = 0;
    Fingerprint zobrist_key;
  };

  // A backtracking point.
  struct Choice {
    VersionedRegister before;
    std::size_t next = 0;  // Index in ordered_.
    std::size_t taken = 0;
  };

  // The candidates at each step: apply the next of ordered_, skip it, or apply a write from groups_.
  static constexpr std::size_t kNext = 0;
  static constexpr std::size_t kSkip = 1;
  static constexpr std::size_t kFirstGroup = 2;

  // How the history uses one value.
  struct ValueUse {
    std::uint32_t writers = 0;
    std::int64_t revision = 0;  // Its mod revision according to a get; 0 if unknown.
    bool referenced = false;    // Read by a get, or expected by a CAS.
  };
  using ValueUses = absl::flat_hash_map<TextId, ValueUse>;

  static ValueUses ValueUsesIn(std::span<const KeyOperation> operations, TextId initial);
  static std::int64_t RevisionOf(const KeyOperation& operation, const ValueUses& uses);
  void FindBounds();
  void AddToGroup(KeyOperation operation, const ValueUses& uses);
  // Searches ordered_[next, end) from the state `begin`.
  Validity Search(const VersionedRegister& begin, std::size_t next, std::size_t end, Budget& budget);
  bool Apply(std::size_t candidate);
  bool ApplyFromGroup(WriteGroup& group, VersionedRegister& after);
  bool MarkVisited(const VersionedRegister& after, std::size_t next, const Fingerprint& used);
  std::size_t Undo();

  VersionedRegister initial_;
  std::vector<Ordered> ordered_;
  std::vector<WriteGroup> groups_;

  VersionedRegister state_;
  std::size_t next_ = 0;
  Fingerprint used_ = {0, 0};
  std::vector<Choice> path_;
  absl::flat_hash_set<Fingerprint> seen_;
  std::size_t furthest_ = 0;
};

}  // namespace cairn::jepsen
