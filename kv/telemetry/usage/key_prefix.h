#pragma once

#include <cstddef>
#include <string_view>

namespace cairn::kv::usage {

inline constexpr std::size_t kDefaultDepth = 2;

// The prefix under which `key` is counted: up to `depth` levels after its first `skip` bytes, each ending
// with a slash. A key without such a level stands for itself. A Kubernetes API group and its resource are one
// level. At most 256 bytes follow `skip`.
std::string_view PrefixOf(std::string_view key, std::size_t skip = 0, std::size_t depth = kDefaultDepth);

}  // namespace cairn::kv::usage
