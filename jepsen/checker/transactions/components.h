#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "jepsen/checker/transactions/dependency_graph.h"

namespace cairn::jepsen {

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

// The edges within strongly connected components (Tarjan's algorithm, iterative).
std::vector<Dependency> EdgesOnCycles(const Adjacency& graph);

}  // namespace cairn::jepsen
