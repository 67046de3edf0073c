#include "tests/jepsen/checker/linearizability/all_orders.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <numeric>

namespace cairn::jepsen::testing {
namespace {

bool ClockAgrees(const std::vector<KeyOperation>& order) {
  for (std::size_t later = 0; later < order.size(); ++later) {
    for (std::size_t earlier = 0; earlier < later; ++earlier) {
      if (order[later].end < order[earlier].start) return false;
    }
  }
  return true;
}

// The revision reported for the write at `place`, by its own response or by a get before the next write. 0:
// none; -1: conflicting reports.
std::int64_t RevisionOf(const std::vector<KeyOperation>& order, const std::vector<bool>& changes,
                        std::size_t place) {
  std::int64_t revision = order[place].revision;
  for (std::size_t i = place + 1; i < order.size() && !changes[i]; ++i) {
    const std::int64_t told = order[i].mod_revision;
    if (told == 0) continue;
    if (revision != 0 && told != revision) return -1;
    revision = told;
  }
  return revision;
}

bool ResponsesAgree(const std::vector<KeyOperation>& order, TextId value, TextPool& texts) {
  std::vector<bool> changes(order.size());
  std::int32_t version = 0;
  for (std::size_t i = 0; i < order.size(); ++i) {
    const KeyOperation& operation = order[i];
    const TextId before = value;
    bool happens = false;
    if (operation.call == KeyCall::kGet) {
      if (operation.value != value) return false;
      if (operation.version != KeyOperation::kNotReported && operation.version != version) return false;
    } else if (operation.call == KeyCall::kPut || operation.call == KeyCall::kAppend) {
      happens = true;
    } else if (operation.call == KeyCall::kCas) {
      happens = before == operation.from;
    } else {
      happens = before != kNoText;
    }
    const bool conditional = operation.call == KeyCall::kCas || operation.call == KeyCall::kDelete;
    if (conditional && operation.known && operation.applied != happens) return false;
    changes[i] = happens;
    if (!happens) continue;
    const bool joins = operation.call == KeyCall::kAppend;
    value = joins ? texts.IdOf(texts.TextOf(value) + texts.TextOf(operation.value)) : operation.value;
    version = value == kNoText ? 0 : version + 1;
  }
  std::int64_t least = 0;  // That the store has reached.
  for (std::size_t i = 0; i < order.size(); ++i) {
    if (changes[i]) {
      const std::int64_t revision = RevisionOf(order, changes, i);
      if (revision != 0 && revision <= least) return false;
      least = revision == 0 ? least + 1 : revision;
    } else if (order[i].revision != 0) {
      if (order[i].revision < least) return false;
      least = order[i].revision;
    }
  }
  return true;
}

}  // namespace

bool AnyOrderFits(const std::vector<KeyOperation>& operations, TextId initial, TextPool& texts) {
  std::vector<KeyOperation> known;
  std::vector<KeyOperation> unknown;
  for (const KeyOperation& operation : operations) (operation.known ? known : unknown).push_back(operation);
  for (std::size_t choice = 0; choice < std::size_t{1} << unknown.size(); ++choice) {
    std::vector<KeyOperation> happened = known;
    for (std::size_t i = 0; i < unknown.size(); ++i) {
      if ((choice >> i & 1) != 0) happened.push_back(unknown[i]);
    }
    std::vector<std::size_t> permutation(happened.size());
    std::iota(permutation.begin(), permutation.end(), 0);
    do {
      std::vector<KeyOperation> order;
      for (const std::size_t i : permutation) order.push_back(happened[i]);
      if (ClockAgrees(order) && ResponsesAgree(order, initial, texts)) return true;
    } while (std::next_permutation(permutation.begin(), permutation.end()));
  }
  return false;
}

}  // namespace cairn::jepsen::testing
