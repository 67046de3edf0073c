#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

namespace cairn::jepsen {

// Why one transaction has to come before another.
enum class LinkKind : std::uint8_t {
  kWriteWrite,  // The other one wrote the next version of a key.
  kWriteRead,   // The other one read what it wrote.
  kReadWrite,   // The other one wrote the next version of what it read: an anti-dependency.
  kRealTime,    // It had ended when the other one began.
  kPass,        // The second half of a link that leads over a helper.
};

class LinkSet {
 public:
  constexpr LinkSet(std::initializer_list<LinkKind> links) {
    for (const LinkKind link : links) bits_ |= 1U << static_cast<unsigned>(link);
  }
  constexpr bool Has(LinkKind link) const { return (bits_ >> static_cast<unsigned>(link) & 1U) != 0; }

 private:
  unsigned bits_ = 0;
};

struct Dependency {
  std::uint32_t from = 0;
  std::uint32_t to = 0;
  LinkKind link = LinkKind::kPass;
  std::uint32_t about = 0;  // What it is about, for whoever made it.
};

// Transactions, and which has to come before which. A history is serializable exactly if nothing has to come
// before itself.
//
// Where each of many has to come before each of many others, the links lead over helpers, vertices that stand
// for no transaction: about m + n links instead of m times n. So the graph stays as large as the history.
class DependencyGraph {
 public:
  explicit DependencyGraph(std::size_t transactions) : transactions_(transactions), vertices_(transactions) {}

  // Nothing, if they are the same.
  void Add(std::uint32_t from, std::uint32_t to, LinkKind link, std::uint32_t about = 0);
  // From each to each other.
  void AddAll(std::span<const std::uint32_t> from, std::span<const std::uint32_t> to, LinkKind link,
              std::uint32_t about);

  // When a transaction began and ended, in any unit. One that may still take effect has no end.
  struct Span {
    std::int64_t start = 0;
    std::int64_t end = 0;
    bool ended = false;
  };
  // REQUIRES: one for each transaction of `which`; called once.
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
