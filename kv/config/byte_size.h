#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace cairn::kv {

// Parses a size with an optional, case-insensitive unit: 512MiB, 512Mi, 512m, "1.5 GB". KB, MB, GB and TB are
// powers of 1,000, all other units of 1,024.
std::optional<std::uint64_t> ParseByteSize(std::string_view text);

}  // namespace cairn::kv
