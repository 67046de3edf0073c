#include "raft/lineage/lineage.h"

#include <fmt/format.h>

#include <algorithm>

namespace cairn::raft {
namespace {

std::vector<EntryId> CommittedIdsOf(const Lineage& lineage) {
  std::vector<EntryId> ids;
  for (const TermStart& start : lineage.terms) {
    if (start.id.index > Index{}) ids.push_back({.term = start.previous, .index = Previous(start.id.index)});
    ids.push_back(start.id);
  }
  ids.push_back(lineage.committed);
  return ids;
}

std::vector<TermStart> AllTermsOf(const Lineage& lineage) {
  std::vector<TermStart> terms = lineage.terms;
  terms.insert(terms.end(), lineage.uncommitted_terms.begin(), lineage.uncommitted_terms.end());
  return terms;
}

}  // namespace

std::optional<std::string> FindContradiction(const Lineage& a, const Lineage& b) {
  for (const auto& [member, incarnation] : a.incarnations) {
    const auto other = b.incarnations.find(member);
    if (other != b.incarnations.end() && other->second != incarnation)
      return fmt::format("each has a member {:x}, with different data directories", member);
  }
  const std::vector<TermStart> other_terms = AllTermsOf(b);
  for (const TermStart& one : AllTermsOf(a)) {
    for (const TermStart& other : other_terms) {
      if (one.id.term == other.id.term && (one.id != other.id || one.nonce != other.nonce))
        return fmt::format("each has elected its own leader for term {}", one.id.term);
    }
  }
  const std::vector<EntryId> other_ids = CommittedIdsOf(b);
  for (const EntryId& one : CommittedIdsOf(a)) {
    for (const EntryId& other : other_ids) {
      if (!FitInOneLog(one, other))
        return fmt::format("they have committed different entries at index {}",
                           std::min(one.index, other.index));
    }
  }
  return std::nullopt;
}

void MergeCommitted(const Lineage& from, Lineage& into) {
  if (AtLeastAsUpToDate(from.committed, into.committed)) into.committed = from.committed;
  for (const TermStart& start : from.terms) {
    const auto place = std::ranges::lower_bound(into.terms, start.id.term, {},
                                                [](const TermStart& each) { return each.id.term; });
    if (place != into.terms.end() && place->id.term == start.id.term) continue;
    into.terms.insert(place, start);
    // The oldest stays, since it tells two foundings apart.
    if (into.terms.size() > Lineage::kMaxTerms) into.terms.erase(into.terms.begin() + 1);
  }
}

}  // namespace cairn::raft
