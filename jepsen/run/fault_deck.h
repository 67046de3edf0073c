#pragma once

#include <vector>

#include "jepsen/nemesis/nemesis.h"
#include "raft/base/rng.h"

namespace cairn::jepsen {

// Whether a fault of this layer must begin in a healthy cluster, and leave one.
bool NeedsHealthyCluster(Layer layer);

// Draws the faults of each round. No kind is drawn again before all others have been.
class FaultDeck {
 public:
  struct Options {
    bool opens_at_leader = false;  // The kinds that have `at_leader` come first, each alone.
    bool overlap_member_changes = true;
  };
  struct Round {
    std::vector<const NemesisKind*> kinds;  // One to three that may overlap, in the order of injection.
    bool at_leader = false;
  };

  // `rng` must outlive the deck.
  FaultDeck(std::vector<const NemesisKind*> kinds, const Options& options, Rng& rng);

  // The round is empty only if the deck has no kinds.
  Round Draw();
  [[nodiscard]] bool is_opening() const { return !opening_.empty(); }

 private:
  [[nodiscard]] bool CanOverlap(Layer a, Layer b) const;

  const std::vector<const NemesisKind*> kinds_;
  const Options options_;
  Rng& rng_;
  std::vector<const NemesisKind*> opening_;
  std::vector<const NemesisKind*> left_;  // Those that have not had their turn.
};

}  // namespace cairn::jepsen
