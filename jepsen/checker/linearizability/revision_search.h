#pragma once

#include <absl/container/flat_hash_map.h>
#include <absl/container/flat_hash_set.h>

#include <cstddef>
#include <cstdint>
#include <limits>
#include <span>
#include <utility>
#include <vector>

#include "jepsen/checker/linearizability/budget.h"
#include "jepsen/checker/verdict.h"
#include "jepsen/history/key_history.h"
#include "jepsen/model/versioned_register.h"

namespace cairn::jepsen {

// Whether writes of unknown outcome explain the answers of one key, where each answer names its revision.
//
// The revisions leave no choice among what was answered: it took effect in their order. Open is only which of
// the other writes took effect, and behind which of the answers. Those are told apart only as far as anybody
// could: by a value that somebody saw or asked for. So the search has few ways to go, however many clients
// there are, where one along the clock (ModelSearch) has to try the orders of all that overlaps.
//
// REQUIRES: operations on one key, sorted by revision, on which CheckRevisionsAgainstTime() found nothing;
// they outlive this. Each one that was answered names its revision.
class RevisionSearch {
 public:
  // `initial`: what the key holds at first.
  RevisionSearch(std::span<const KeyOperation> operations, TextId initial);

  Answer Run(Budget& budget);

  // After an illegal run: the operation, by its place, that no choice got past.
  std::size_t stuck() const { return ordered_[furthest_].place; }

 private:
  using Memory = std::pair<std::uint64_t, std::uint64_t>;

  // Has a revision of its own.
  struct Ordered {
    KeyOperation operation;
    std::size_t place = 0;
    // What takes effect before it must have started by `latest`, and have no revision above `room`.
    Nanoseconds latest = KeyOperation::kNever;
    std::int64_t room = std::numeric_limits<std::int64_t>::max();
  };

  // Writes of unknown outcome that do the same to the key.
  struct Alike {
    KeyOperation operation;
    std::vector<Nanoseconds> starts;  // Sorted. The first to start is used first: it fits wherever others do.
    std::size_t used = 0;
    Memory name;
  };

  // Where to go on when what follows was in vain.
  struct Choice {
    VersionedRegister before;
    std::size_t next = 0;  // In ordered_.
    std::size_t taken = 0;
  };

  // What can be done at each place: the next of ordered_, passing over it, or one of alike_.
  static constexpr std::size_t kNext = 0;
  static constexpr std::size_t kSkip = 1;
  static constexpr std::size_t kFirstAlike = 2;

  // What is known of a value beside who holds it when.
  struct Trace {
    std::uint32_t writers = 0;
    std::int64_t revision = 0;  // At which it was written, as a get was told; 0: none was.
    bool asked_for = false;     // Somebody saw it, or wanted to replace it.
  };
  using Traces = absl::flat_hash_map<TextId, Trace>;

  static Traces TracesIn(std::span<const KeyOperation> operations, TextId initial);
  static std::int64_t RevisionOf(const KeyOperation& operation, const Traces& traces);
  void FindBounds();
  void AddAlike(KeyOperation operation, const Traces& traces);
  // Whether all before `end` can follow on `begin`, from `next` on.
  Answer Search(const VersionedRegister& begin, std::size_t next, std::size_t end, Budget& budget);
  bool Take(std::size_t candidate);
  bool TakeAlike(Alike& alike, VersionedRegister& after);
  bool Remember(const VersionedRegister& after, std::size_t next, const Memory& used);
  std::size_t Undo();

  VersionedRegister initial_;
  std::vector<Ordered> ordered_;
  std::vector<Alike> alike_;

  VersionedRegister state_;
  std::size_t next_ = 0;
  Memory used_ = {0, 0};
  std::vector<Choice> path_;
  absl::flat_hash_set<Memory> seen_;
  std::size_t furthest_ = 0;
};

}  // namespace cairn::jepsen
