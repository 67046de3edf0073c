#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "jepsen/checker/transactions/dependency_graph.h"

namespace cairn::jepsen {

// The links of a graph by where they begin; only those of some kinds.
class Adjacency {
 public:
  Adjacency(std::size_t vertices, std::span<const Dependency> dependencies, LinkSet kinds);

  std::size_t vertices() const { return begin_.size() - 1; }
  // Indexes of dependencies.
  std::span<const std::uint32_t> From(std::uint32_t vertex) const {
    return std::span(links_).subspan(begin_[vertex], begin_[vertex + 1] - begin_[vertex]);
  }
  const Dependency& at(std::uint32_t link) const { return dependencies_[link]; }

 private:
  std::span<const Dependency> dependencies_;  // Outlives it.
  std::vector<std::uint32_t> begin_;          // Of each vertex in links_; one more at the end.
  std::vector<std::uint32_t> links_;
};

// Those links that lie on a cycle: both ends are in one strongly connected component (Tarjan's algorithm,
// without recursion).
std::vector<Dependency> LinksOnCycles(const Adjacency& graph);

}  // namespace cairn::jepsen
