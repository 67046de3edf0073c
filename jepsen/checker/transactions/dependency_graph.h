#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

namespace cairn::jepsen {

// The reason why transaction `from` must precede transaction `to`.
enum class EdgeKind : std::uint8_t {
  kWriteWrite,  // `to` wrote the next version of a key.
  kWriteRead,   // `to` read a version that `from` wrote.
  kReadWrite,   // `to` overwrote a version that `from` read: an anti-dependency.
  kRealTime,    // `from` completed before `to` was invoked.
  kPass,        // An edge out of a helper vertex.
};

class EdgeKindSet {
 public:
  constexpr EdgeKindSet(std::initializer_list<EdgeKind> edges) {
    for (const EdgeKind edge : edges) bits_ |= 1U << static_cast<unsigned>(edge);
  }
  constexpr bool Has(EdgeKind edge) const { return (bits_ >> static_cast<unsigned>(edge) & 1U) != 0; }

 private:
  unsigned bits_ = 0;
};

struct Dependency {
  std::uint32_t from = 0;
  std::uint32_t to = 0;
  EdgeKind kind = EdgeKind::kPass;
  std::uint32_t tag = 0;  // Caller-defined.
};

// The dependency graph of transactions. A history is serializable exactly if its graph is acyclic.
//
// Many-to-many dependencies pass through helper vertices, which takes O(m + n) edges instead of m * n and
// keeps the graph linear in the size of the history.
class DependencyGraph {
 public:
  explicit DependencyGraph(std::size_t transactions) : transactions_(transactions), vertices_(transactions) {}

  // Ignores self-edges.
  void Add(std::uint32_t from, std::uint32_t to, EdgeKind edge, std::uint32_t tag = 0);
  // Orders every transaction of `from` before every other transaction of `to`.
  void AddAll(std::span<const std::uint32_t> from, std::span<const std::uint32_t> to, EdgeKind edge,
              std::uint32_t tag);

  // A transaction's invocation and completion times. `ended` is false if it may still take effect.
  struct Span {
    std::int64_t start = 0;
    std::int64_t end = 0;
    bool ended = false;
  };
  // REQUIRES: `spans` is parallel to `which`; called only once.
  void AddRealTime(std::span<const std::uint32_t> which, std::span<const Span> spans);

  std::size_t transactions() const { return transactions_; }
  std::size_t vertices() const { return vertices_; }
  bool IsHelper(std::uint32_t vertex) const { return vertex >= transactions_; }
  const std::vector<Dependency>& dependencies() const { return dependencies_; }

 private:
  std::uint32_t NewHelper() { return static_cast<std::uint32_t>(vertices_++); }

  std::size_t transactions_;
  std::size_t vertices_;  // Transactions come first, then helpers.
  std::vector<Dependency> dependencies_;
};

}  // namespace cairn::jepsen
