#include "jepsen/checker/transactions/cycle.h"

#include <algorithm>
#include <array>
#include <deque>

#include "jepsen/checker/transactions/components.h"

namespace cairn::jepsen {
namespace {

constexpr LinkSet kAll = {LinkKind::kWriteWrite, LinkKind::kWriteRead, LinkKind::kReadWrite,
                          LinkKind::kRealTime, LinkKind::kPass};

// Finds shortest cycles by 0-1 breadth-first search.
class WayBack {
 public:
  // `edges` must outlive the search.
  WayBack(std::size_t vertices, std::span<const Dependency> links, LinkSet kinds)
      : graph_(vertices, links, kinds), reached_(vertices) {}

  // The shortest cycle that starts with `first`; empty if there is none or the budget is exhausted.
  std::vector<Dependency> Close(const Dependency& first) {
    ++search_;
    std::deque<std::uint32_t> next{first.to};
    reached_[first.to] = {search_, nullptr, 0};
    while (!next.empty() && effort_ > 0) {
      const std::uint32_t vertex = next.front();
      next.pop_front();
      if (vertex == first.from) return Path(first);
      for (const std::uint32_t link : graph_.From(vertex)) {
        --effort_;
        const Dependency& dependency = graph_.at(link);
        Reached& to = reached_[dependency.to];
        const std::uint32_t length = reached_[vertex].length + (dependency.link == LinkKind::kPass ? 0 : 1);
        if (to.search == search_ && to.length <= length) continue;
        to = {search_, &dependency, length};
        // Edges out of helper vertices have weight 0.
        if (dependency.link == LinkKind::kPass) {
          next.push_front(dependency.to);
        } else {
          next.push_back(dependency.to);
        }
      }
    }
    return {};
  }

 private:
  struct Reached {
    std::uint32_t search = 0;  // The other fields are valid only if this equals search_.
    const Dependency* by = nullptr;
    std::uint32_t length = 0;
  };

  std::vector<Dependency> Path(const Dependency& first) const {
    std::vector<Dependency> path;
    for (std::uint32_t at = first.from; at != first.to;) {
      path.push_back(*reached_[at].by);
      at = path.back().from;
    }
    path.push_back(first);
    std::reverse(path.begin(), path.end());
    return path;
  }

  Adjacency graph_;
  std::vector<Reached> reached_;
  std::uint32_t search_ = 0;
  std::int64_t effort_ = 20'000'000;  // For all searches together: about a second.
};

// Contracts the helper vertices, and rotates the cycle to start at a transaction.
std::vector<Dependency> WithoutHelpers(const DependencyGraph& graph, std::vector<Dependency> path) {
  const auto begin = std::find_if(path.begin(), path.end(),
                                  [&](const Dependency& link) { return !graph.IsHelper(link.from); });
  std::rotate(path.begin(), begin, path.end());
  std::vector<Dependency> links;
  for (const Dependency& link : path) {
    if (graph.IsHelper(link.from)) {
      links.back().to = link.to;
    } else {
      links.push_back(link);
    }
  }
  return links;
}

std::ptrdiff_t Count(const std::vector<Dependency>& links, LinkKind kind) {
  return std::count_if(links.begin(), links.end(), [&](const Dependency& link) { return link.link == kind; });
}

// The shortest cycle of one edge of kind `first` followed by edges of the kinds `rest`.
std::vector<Dependency> Shortest(const DependencyGraph& graph, std::span<const Dependency> links,
                                 LinkKind first, LinkSet rest) {
  constexpr int kEnough = 1000;  // Cycles to compare.
  WayBack way_back(graph.vertices(), links, rest);
  std::vector<Dependency> shortest;
  int found = 0;
  for (const Dependency& link : links) {
    if (link.link != first) continue;
    std::vector<Dependency> cycle = way_back.Close(link);
    if (cycle.empty()) continue;
    cycle = WithoutHelpers(graph, std::move(cycle));
    if (shortest.empty() || cycle.size() < shortest.size()) shortest = std::move(cycle);
    if (shortest.size() == 2 || ++found == kEnough) break;
  }
  return shortest;
}

// Finds an arbitrary cycle. Every vertex in `edges` has a successor there, so any walk repeats a vertex.
std::vector<Dependency> AnyCycle(const DependencyGraph& graph, std::span<const Dependency> links) {
  std::vector<const Dependency*> next(graph.vertices());
  for (const Dependency& link : links) next[link.from] = &link;
  std::vector<bool> seen(graph.vertices());
  std::uint32_t at = links.front().from;
  for (; !seen[at]; at = next[at]->to) seen[at] = true;
  std::vector<Dependency> cycle;
  const std::uint32_t begin = at;
  do {
    cycle.push_back(*next[at]);
    at = next[at]->to;
  } while (at != begin);
  return WithoutHelpers(graph, std::move(cycle));
}

// The searches, most severe first. An earlier search finds any cycle without an edge of kind `first`.
struct Search {
  LinkKind first;
  LinkSet rest;
};
constexpr std::array<Search, 8> kSearches = {{
    {LinkKind::kWriteWrite, {LinkKind::kWriteWrite, LinkKind::kPass}},                       // G0
    {LinkKind::kWriteRead, {LinkKind::kWriteWrite, LinkKind::kWriteRead, LinkKind::kPass}},  // G1c
    {LinkKind::kReadWrite, {LinkKind::kWriteWrite, LinkKind::kWriteRead, LinkKind::kPass}},  // G-single
    {LinkKind::kReadWrite,
     {LinkKind::kWriteWrite, LinkKind::kWriteRead, LinkKind::kReadWrite, LinkKind::kPass}},  // G2
    {LinkKind::kWriteWrite, {LinkKind::kWriteWrite, LinkKind::kRealTime, LinkKind::kPass}},
    {LinkKind::kWriteRead,
     {LinkKind::kWriteWrite, LinkKind::kWriteRead, LinkKind::kRealTime, LinkKind::kPass}},
    {LinkKind::kReadWrite,
     {LinkKind::kWriteWrite, LinkKind::kWriteRead, LinkKind::kRealTime, LinkKind::kPass}},
    {LinkKind::kReadWrite, kAll},
}};

}  // namespace

std::string_view Cycle::Name() const {
  const bool clock = Count(links, LinkKind::kRealTime) > 0;
  const std::ptrdiff_t anti_dependencies = Count(links, LinkKind::kReadWrite);
  if (anti_dependencies > 1) return clock ? "G2-realtime" : "G2";
  if (anti_dependencies == 1) return clock ? "G-single-realtime" : "G-single";
  if (Count(links, LinkKind::kWriteRead) > 0) return clock ? "G1c-realtime" : "G1c";
  return clock ? "G0-realtime" : "G0";
}

std::optional<Cycle> FindCycle(const DependencyGraph& graph) {
  const std::vector<Dependency> on_cycles =
      LinksOnCycles(Adjacency(graph.vertices(), graph.dependencies(), kAll));
  if (on_cycles.empty()) return std::nullopt;
  for (const Search& search : kSearches) {
    // With fewer edge kinds, the components are smaller.
    std::vector<Dependency> links = on_cycles;
    std::erase_if(links, [&](const Dependency& link) {
      return link.link != search.first && !search.rest.Has(link.link);
    });
    links = LinksOnCycles(Adjacency(graph.vertices(), links, kAll));
    std::vector<Dependency> shortest = Shortest(graph, links, search.first, search.rest);
    if (!shortest.empty()) return Cycle{std::move(shortest)};
  }
  // Every search exhausted its budget, but a cycle exists.
  return Cycle{AnyCycle(graph, on_cycles)};
}

}  // namespace cairn::jepsen
