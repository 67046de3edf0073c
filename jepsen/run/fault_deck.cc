#include "jepsen/run/fault_deck.h"

#include <algorithm>
#include <utility>

namespace cairn::jepsen {
namespace {

bool OverlapsNothing(Layer layer) {
  return layer == Layer::kExclusive || layer == Layer::kOldData || layer == Layer::kNewCluster;
}

}  // namespace

bool NeedsHealthyCluster(Layer layer) {
  return layer == Layer::kMembers || layer == Layer::kDamage || OverlapsNothing(layer);
}

FaultDeck::FaultDeck(std::vector<const NemesisKind*> kinds, const Options& options, Rng& rng)
    : kinds_(std::move(kinds)), options_(options), rng_(rng), left_(kinds_) {
  if (!options.opens_at_leader) return;
  const auto first = std::ranges::stable_partition(left_, std::logical_not(), &NemesisKind::at_leader);
  opening_.assign_range(first);
  left_.erase(first.begin(), first.end());
}

bool FaultDeck::CanOverlap(Layer a, Layer b) const {
  if (a == b || OverlapsNothing(a) || OverlapsNothing(b)) return false;
  if (NeedsHealthyCluster(a) && NeedsHealthyCluster(b)) return false;
  return options_.overlap_member_changes || (a != Layer::kMembers && b != Layer::kMembers);
}

FaultDeck::Round FaultDeck::Draw() {
  if (is_opening()) {
    const NemesisKind* const kind = opening_[rng_.Below(opening_.size())];
    std::erase(opening_, kind);
    return {.kinds = {kind}, .at_leader = true};
  }
  std::vector<const NemesisKind*> drawn;
  while (!kinds_.empty() && (drawn.empty() || (drawn.size() < 3 && rng_.Chance(1, 2)))) {
    if (left_.empty()) left_ = kinds_;
    const NemesisKind* const kind = left_[rng_.Below(left_.size())];
    const bool fits = std::ranges::all_of(
        drawn, [&](const NemesisKind* other) { return CanOverlap(other->layer, kind->layer); });
    if (!fits) break;
    std::erase(left_, kind);
    // Faults end in reverse order, so the first one begins and ends without the others.
    drawn.insert(NeedsHealthyCluster(kind->layer) ? drawn.begin() : drawn.end(), kind);
  }
  return {.kinds = std::move(drawn)};
}

}  // namespace cairn::jepsen
