#include "jepsen/checker/transactions/components.h"

#include <algorithm>
#include <limits>

namespace cairn::jepsen {
namespace {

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

}  // namespace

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

}  // namespace cairn::jepsen
