#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "cairn/usage.pb.h"

namespace cairn::kv::usage {

inline std::uint64_t BytesOf(const cairn::v1::PrefixSize& size) {
  return size.live_bytes() + size.history_bytes();
}

// Adds up the pages of a scan. Above `capacity` prefixes it drops the smaller half; the total stays exact.
class SizeTable {
 public:
  explicit SizeTable(std::size_t capacity) : capacity_(capacity) {}

  void Add(const cairn::v1::PrefixSize& size);
  [[nodiscard]] const cairn::v1::PrefixSize& total() const { return total_; }
  [[nodiscard]] cairn::v1::SizeReport Largest(std::size_t count) const;

 private:
  using Sizes = std::unordered_map<std::string, cairn::v1::PrefixSize>;  // The values have no prefix.

  // All entries, of which the first `count` are the largest, in order.
  [[nodiscard]] std::vector<const Sizes::value_type*> Ranked(std::size_t count) const;

  const std::size_t capacity_;
  Sizes sizes_;
  cairn::v1::PrefixSize total_;
  bool dropped_ = false;
};

inline constexpr std::size_t kDefaultDepth = 2;

// The prefix under which `key` is counted: up to `depth` levels after its first `skip` bytes, each ending
// with a slash. A key without such a level stands for itself. A Kubernetes API group and its resource are one
// level. At most 256 bytes follow `skip`.
std::string_view PrefixOf(std::string_view key, std::size_t skip = 0, std::size_t depth = kDefaultDepth);

}  // namespace cairn::kv::usage
