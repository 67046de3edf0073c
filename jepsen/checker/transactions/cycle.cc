#include "jepsen/checker/transactions/cycle.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <deque>
#include <limits>
#include <span>
#include <vector>

#include "jepsen/checker/transactions/dependency_graph.h"

namespace cairn::jepsen {
namespace {

// Adjacency lists of a dependency graph, restricted to some edge kinds.
class Adjacency {
 public:
  Adjacency(std::size_t vertices, std::span<const Dependency> dependencies, EdgeKindSet kinds);

  std::size_t vertices() const { return begin_.size() - 1; }
  // The outgoing edges, as arguments for at().
  std::span<const std::uint32_t> From(std::uint32_t vertex) const {
    return std::span(edges_).subspan(begin_[vertex], begin_[vertex + 1] - begin_[vertex]);
  }
  const Dependency& at(std::uint32_t edge) const { return dependencies_[edge]; }

 private:
  std::span<const Dependency> dependencies_;  // Not owned.
  std::vector<std::uint32_t> begin_;          // Each vertex's offset in edges_, plus an end sentinel.
  std::vector<std::uint32_t> edges_;
};

constexpr std::uint32_t kUnseen = std::numeric_limits<std::uint32_t>::max();

class Tarjan {
 public:
  explicit Tarjan(const Adjacency& graph)
      : graph_(graph),
        number_(graph.vertices(), kUnseen),
        low_(graph.vertices()),
        component_(graph.vertices(), kUnseen) {}

  // Returns the component of each vertex.
  std::vector<std::uint32_t> Run() {
    for (std::uint32_t root = 0; root < graph_.vertices(); ++root) {
      if (number_[root] == kUnseen) Visit(root);
    }
    return std::move(component_);
  }

 private:
  struct Frame {
    std::uint32_t vertex;
    std::uint32_t next;  // The next edge to follow.
  };

  void Visit(std::uint32_t root) {
    Enter(root);
    while (!path_.empty()) {
      Frame& frame = path_.back();
      const auto edges = graph_.From(frame.vertex);
      if (frame.next == edges.size()) {
        Leave();
        continue;
      }
      const std::uint32_t to = graph_.at(edges[frame.next++]).to;
      if (number_[to] == kUnseen) {
        Enter(to);
      } else if (component_[to] == kUnseen) {
        low_[frame.vertex] = std::min(low_[frame.vertex], number_[to]);
      }
    }
  }

  void Enter(std::uint32_t vertex) {
    number_[vertex] = low_[vertex] = entered_++;
    open_.push_back(vertex);
    path_.push_back({vertex, 0});
  }

  void Leave() {
    const std::uint32_t vertex = path_.back().vertex;
    path_.pop_back();
    if (!path_.empty()) {
      std::uint32_t& low = low_[path_.back().vertex];
      low = std::min(low, low_[vertex]);
    }
    if (low_[vertex] != number_[vertex]) return;
    std::uint32_t member;
    do {
      member = open_.back();
      open_.pop_back();
      component_[member] = components_;
    } while (member != vertex);
    ++components_;
  }

  const Adjacency& graph_;
  std::vector<std::uint32_t> number_;     // Preorder index.
  std::vector<std::uint32_t> low_;        // Lowlink.
  std::vector<std::uint32_t> component_;  // kUnseen while the vertex is on open_.
  std::vector<std::uint32_t> open_;
  std::vector<Frame> path_;
  std::uint32_t entered_ = 0;
  std::uint32_t components_ = 0;
};

Adjacency::Adjacency(std::size_t vertices, std::span<const Dependency> dependencies, EdgeKindSet kinds)
    : dependencies_(dependencies), begin_(vertices + 1) {
  for (const Dependency& dependency : dependencies) {
    if (kinds.Has(dependency.kind)) ++begin_[dependency.from + 1];
  }
  for (std::size_t vertex = 0; vertex < vertices; ++vertex) begin_[vertex + 1] += begin_[vertex];
  edges_.resize(begin_.back());
  std::vector<std::uint32_t> next(begin_.begin(), begin_.end() - 1);
  for (std::uint32_t edge = 0; edge < dependencies.size(); ++edge) {
    if (kinds.Has(dependencies[edge].kind)) edges_[next[dependencies[edge].from]++] = edge;
  }
}

// The edges within strongly connected components (Tarjan's algorithm, iterative).
std::vector<Dependency> EdgesOnCycles(const Adjacency& graph) {
  const std::vector<std::uint32_t> component = Tarjan(graph).Run();
  std::vector<Dependency> found;
  for (std::uint32_t vertex = 0; vertex < graph.vertices(); ++vertex) {
    for (const std::uint32_t edge : graph.From(vertex)) {
      const Dependency& dependency = graph.at(edge);
      if (component[dependency.to] == component[vertex]) found.push_back(dependency);
    }
  }
  return found;
}

constexpr EdgeKindSet kAllEdges = {EdgeKind::kWriteWrite, EdgeKind::kWriteRead, EdgeKind::kReadWrite,
                                   EdgeKind::kRealTime, EdgeKind::kPass};

// Finds shortest cycles by 0-1 breadth-first search.
class CycleSearch {
 public:
  // `edges` must outlive the search.
  CycleSearch(std::size_t vertices, std::span<const Dependency> edges, EdgeKindSet kinds)
      : graph_(vertices, edges, kinds), reached_(vertices) {}

  // The shortest cycle that starts with `first`; empty if there is none or the budget is exhausted.
  std::vector<Dependency> Close(const Dependency& first) {
    ++search_;
    std::deque<std::uint32_t> next{first.to};
    reached_[first.to] = {search_, nullptr, 0};
    while (!next.empty() && edge_budget_ > 0) {
      const std::uint32_t vertex = next.front();
      next.pop_front();
      if (vertex == first.from) return Path(first);
      for (const std::uint32_t edge : graph_.From(vertex)) {
        --edge_budget_;
        const Dependency& dependency = graph_.at(edge);
        Reached& to = reached_[dependency.to];
        const std::uint32_t length = reached_[vertex].length + (dependency.kind == EdgeKind::kPass ? 0 : 1);
        if (to.search == search_ && to.length <= length) continue;
        to = {search_, &dependency, length};
        // Edges out of helper vertices have weight 0.
        if (dependency.kind == EdgeKind::kPass) {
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
  std::int64_t edge_budget_ = 20'000'000;  // For all searches together: about a second.
};

// Contracts the helper vertices, and rotates the cycle to start at a transaction.
std::vector<Dependency> WithoutHelpers(const DependencyGraph& graph, std::vector<Dependency> path) {
  const auto begin = std::find_if(path.begin(), path.end(),
                                  [&](const Dependency& edge) { return !graph.IsHelper(edge.from); });
  std::rotate(path.begin(), begin, path.end());
  std::vector<Dependency> edges;
  for (const Dependency& edge : path) {
    if (graph.IsHelper(edge.from)) {
      edges.back().to = edge.to;
    } else {
      edges.push_back(edge);
    }
  }
  return edges;
}

std::ptrdiff_t Count(const std::vector<Dependency>& edges, EdgeKind kind) {
  return std::count_if(edges.begin(), edges.end(), [&](const Dependency& edge) { return edge.kind == kind; });
}

// The shortest cycle of one edge of kind `first` followed by edges of the kinds `rest`.
std::vector<Dependency> Shortest(const DependencyGraph& graph, std::span<const Dependency> edges,
                                 EdgeKind first, EdgeKindSet rest) {
  constexpr int kMaxCandidates = 1000;  // Cycles to compare.
  CycleSearch cycle_search(graph.vertices(), edges, rest);
  std::vector<Dependency> shortest;
  int found = 0;
  for (const Dependency& edge : edges) {
    if (edge.kind != first) continue;
    std::vector<Dependency> cycle = cycle_search.Close(edge);
    if (cycle.empty()) continue;
    cycle = WithoutHelpers(graph, std::move(cycle));
    if (shortest.empty() || cycle.size() < shortest.size()) shortest = std::move(cycle);
    if (shortest.size() == 2 || ++found == kMaxCandidates) break;
  }
  return shortest;
}

// Finds an arbitrary cycle. Every vertex in `edges` has a successor there, so any walk repeats a vertex.
std::vector<Dependency> AnyCycle(const DependencyGraph& graph, std::span<const Dependency> edges) {
  std::vector<const Dependency*> next(graph.vertices());
  for (const Dependency& edge : edges) next[edge.from] = &edge;
  std::vector<bool> seen(graph.vertices());
  std::uint32_t at = edges.front().from;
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
  EdgeKind first;
  EdgeKindSet rest;
};
constexpr std::array<Search, 8> kSearches = {{
    {EdgeKind::kWriteWrite, {EdgeKind::kWriteWrite, EdgeKind::kPass}},                       // G0
    {EdgeKind::kWriteRead, {EdgeKind::kWriteWrite, EdgeKind::kWriteRead, EdgeKind::kPass}},  // G1c
    {EdgeKind::kReadWrite, {EdgeKind::kWriteWrite, EdgeKind::kWriteRead, EdgeKind::kPass}},  // G-single
    {EdgeKind::kReadWrite,
     {EdgeKind::kWriteWrite, EdgeKind::kWriteRead, EdgeKind::kReadWrite, EdgeKind::kPass}},  // G2
    {EdgeKind::kWriteWrite, {EdgeKind::kWriteWrite, EdgeKind::kRealTime, EdgeKind::kPass}},
    {EdgeKind::kWriteRead,
     {EdgeKind::kWriteWrite, EdgeKind::kWriteRead, EdgeKind::kRealTime, EdgeKind::kPass}},
    {EdgeKind::kReadWrite,
     {EdgeKind::kWriteWrite, EdgeKind::kWriteRead, EdgeKind::kRealTime, EdgeKind::kPass}},
    {EdgeKind::kReadWrite, kAllEdges},
}};

}  // namespace

std::string_view Cycle::Name() const {
  const bool clock = Count(edges, EdgeKind::kRealTime) > 0;
  const std::ptrdiff_t anti_dependencies = Count(edges, EdgeKind::kReadWrite);
  if (anti_dependencies > 1) return clock ? "G2-realtime" : "G2";
  if (anti_dependencies == 1) return clock ? "G-single-realtime" : "G-single";
  if (Count(edges, EdgeKind::kWriteRead) > 0) return clock ? "G1c-realtime" : "G1c";
  return clock ? "G0-realtime" : "G0";
}

std::optional<Cycle> FindCycle(const DependencyGraph& graph) {
  const std::vector<Dependency> on_cycles =
      EdgesOnCycles(Adjacency(graph.vertices(), graph.dependencies(), kAllEdges));
  if (on_cycles.empty()) return std::nullopt;
  for (const Search& search : kSearches) {
    // With fewer edge kinds, the components are smaller.
    std::vector<Dependency> edges = on_cycles;
    std::erase_if(edges, [&](const Dependency& edge) {
      return edge.kind != search.first && !search.rest.Has(edge.kind);
    });
    edges = EdgesOnCycles(Adjacency(graph.vertices(), edges, kAllEdges));
    std::vector<Dependency> shortest = Shortest(graph, edges, search.first, search.rest);
    if (!shortest.empty()) return Cycle{std::move(shortest)};
  }
  // Every search exhausted its budget, but a cycle exists.
  return Cycle{AnyCycle(graph, on_cycles)};
}

}  // namespace cairn::jepsen
