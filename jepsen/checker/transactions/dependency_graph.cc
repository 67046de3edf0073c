#include "jepsen/checker/transactions/dependency_graph.h"

#include <algorithm>

namespace cairn::jepsen {

void DependencyGraph::Add(std::uint32_t from, std::uint32_t to, EdgeKind edge, std::uint32_t tag) {
  if (from != to) dependencies_.push_back({from, to, edge, tag});
}

void DependencyGraph::AddAll(std::span<const std::uint32_t> from, std::span<const std::uint32_t> to,
                             EdgeKind edge, std::uint32_t tag) {
  if (from.size() < 2 || to.size() < 2) {
    for (const std::uint32_t one : from) {
      for (const std::uint32_t other : to) Add(one, other, edge, tag);
    }
    return;
  }
  // A single helper would give a transaction on both sides a false cycle. So there are two chains: helper i
  // of the first reaches the targets up to i, and helper i of the second those from i on. Target i itself
  // connects to i - 1 in the first and i + 1 in the second.
  std::vector<std::uint32_t> targets(to.begin(), to.end());
  std::sort(targets.begin(), targets.end());
  targets.erase(std::unique(targets.begin(), targets.end()), targets.end());
  const std::size_t count = targets.size();
  const auto up_to = static_cast<std::uint32_t>(vertices_);
  const auto from_on = static_cast<std::uint32_t>(vertices_ + count);
  vertices_ += 2 * count;
  for (std::uint32_t i = 0; i < count; ++i) {
    Add(up_to + i, targets[i], EdgeKind::kPass, tag);
    Add(from_on + i, targets[i], EdgeKind::kPass, tag);
    if (i > 0) Add(up_to + i, up_to + i - 1, EdgeKind::kPass, tag);
    if (i + 1 < count) Add(from_on + i, from_on + i + 1, EdgeKind::kPass, tag);
  }
  for (const std::uint32_t one : from) {
    const auto at = std::lower_bound(targets.begin(), targets.end(), one);
    const auto i = static_cast<std::uint32_t>(at - targets.begin());
    const bool itself = at != targets.end() && *at == one;
    if (i > 0) Add(one, up_to + i - 1, edge, tag);
    if (i + (itself ? 1 : 0) < count) Add(one, from_on + i + (itself ? 1 : 0), edge, tag);
  }
}

void DependencyGraph::AddRealTime(std::span<const std::uint32_t> which, std::span<const Span> spans) {
  // A chain of helpers, one per completion in time order. Each transaction precedes the helper of its own
  // completion, and follows the last helper before its invocation.
  std::vector<std::uint32_t> by_end;
  for (std::uint32_t i = 0; i < which.size(); ++i) {
    if (spans[i].ended) by_end.push_back(i);
  }
  std::sort(by_end.begin(), by_end.end(),
            [&](std::uint32_t a, std::uint32_t b) { return spans[a].end < spans[b].end; });
  const auto first = static_cast<std::uint32_t>(vertices_);
  for (std::size_t position = 0; position < by_end.size(); ++position) {
    const std::uint32_t helper = NewHelper();
    Add(which[by_end[position]], helper, EdgeKind::kRealTime);
    if (position > 0) Add(helper - 1, helper, EdgeKind::kPass);
  }
  for (std::uint32_t i = 0; i < which.size(); ++i) {
    const auto after = std::partition_point(
        by_end.begin(), by_end.end(), [&](std::uint32_t other) { return spans[other].end < spans[i].start; });
    const auto ended = static_cast<std::uint32_t>(after - by_end.begin());
    if (ended > 0) Add(first + ended - 1, which[i], EdgeKind::kPass);
  }
}

}  // namespace cairn::jepsen
