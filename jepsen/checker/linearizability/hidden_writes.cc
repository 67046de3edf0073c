#include "jepsen/checker/linearizability/hidden_writes.h"

#include <algorithm>
#include <tuple>

namespace cairn::jepsen {

HiddenWrites::HiddenWrites(std::span<const KeyOperation> operations)
    : operations_(operations), latest_(operations.size()) {
  Nanoseconds latest = KeyOperation::kNever;
  for (std::size_t position = operations.size(); position-- > 0;) {
    if (operations[position].known) {
      latest = std::min(latest, operations[position].end);
    } else {
      writes_.push_back(position);
    }
    latest_[position] = latest;
  }
  std::sort(writes_.begin(), writes_.end(), [&](std::size_t a, std::size_t b) {
    return std::tie(operations_[a].value, operations_[a].start) <
           std::tie(operations_[b].value, operations_[b].start);
  });
  used_.resize(writes_.size());
}

std::pair<std::size_t, std::size_t> HiddenWrites::WritersOf(TextId value) const {
  const auto first = std::partition_point(
      writes_.begin(), writes_.end(), [&](std::size_t write) { return operations_[write].value < value; });
  const auto last = std::partition_point(
      first, writes_.end(), [&](std::size_t write) { return operations_[write].value == value; });
  return {static_cast<std::size_t>(first - writes_.begin()),
          static_cast<std::size_t>(last - writes_.begin())};
}

std::vector<TextId> HiddenWrites::ChainTo(TextId value, TextId held) const {
  constexpr std::size_t kLongest = 16;
  std::vector<TextId> chain = {value};
  while (chain.size() < kLongest) {
    const auto [first, last] = WritersOf(chain.back());
    if (last - first != 1) break;
    const KeyOperation& writer = operations_[writes_[first]];
    if (writer.call != KeyCall::kCas || writer.from == held || writer.from == kNoText) break;
    chain.push_back(writer.from);
  }
  std::reverse(chain.begin(), chain.end());
  return chain;
}

HiddenWrites::Result HiddenWrites::Serve(std::vector<Need> needs) {
  // Needs for any value go last, so that they do not consume writes that specific needs require.
  std::stable_sort(needs.begin(), needs.end(), [](const Need& a, const Need& b) {
    return std::tuple(a.any_value_count != 0, a.position) < std::tuple(b.any_value_count != 0, b.position);
  });
  for (const Need& need : needs) {
    const Outcome outcome = need.any_value_count == 0
                                ? ServeValue(need)
                                : (ServeAny(need) ? Outcome::kServed : Outcome::kUnclear);
    if (outcome != Outcome::kServed) return {.outcome = outcome, .need = need};
  }
  return {};
}

// Whether the write can take effect at the need's position while the key holds `before`.
bool HiddenWrites::CanServe(std::size_t which, const Need& need, TextId before) const {
  const KeyOperation& write = operations_[writes_[which]];
  if (used_[which] || write.start > latest_[need.position]) return false;
  return write.call != KeyCall::kCas || write.from == before;
}

HiddenWrites::Outcome HiddenWrites::ServeValue(const Need& need) {
  const auto [first, last] = WritersOf(need.value);
  std::size_t best = writes_.size();
  bool any = false;
  for (std::size_t which = first; which < last; ++which) {
    const KeyOperation& write = operations_[writes_[which]];
    if (write.start > latest_[need.position]) break;
    any = true;
    if (!CanServe(which, need, need.before)) continue;
    // Prefer a CAS, which fits fewer needs; otherwise take the write invoked last.
    best = which;
    if (write.call == KeyCall::kCas) break;
  }
  if (best == writes_.size()) return any || !need.seen ? Outcome::kUnclear : Outcome::kImpossible;
  used_[best] = true;
  return Outcome::kServed;
}

bool HiddenWrites::ServeAny(const Need& need) {
  TextId before = need.before;
  for (std::uint32_t served = 0; served < need.any_value_count; ++served) {
    std::size_t best = writes_.size();
    for (std::size_t which = 0; which < writes_.size(); ++which) {
      const KeyOperation& write = operations_[writes_[which]];
      if (write.call == KeyCall::kDelete || write.value == need.except) continue;
      if (!CanServe(which, need, before)) continue;
      best = which;
      if (write.call == KeyCall::kCas) break;
    }
    if (best == writes_.size()) return false;
    used_[best] = true;
    before = operations_[writes_[best]].value;
  }
  return true;
}

}  // namespace cairn::jepsen
