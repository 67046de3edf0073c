#pragma once

#include <absl/status/statusor.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace cairn::kv {

// Limits the size of a file and, separately, of its alias expansions.
inline constexpr std::size_t kMaxYamlBytes = 1 << 20;

// A node of a parsed YAML document. An anchor and its aliases share one node; there are no cycles.
struct YamlNode {
  enum class Kind : std::uint8_t { kNull, kScalar, kList, kMapping };

  Kind kind = Kind::kNull;
  int line = 0;
  std::string text = {};                                    // Scalars only.
  std::vector<std::shared_ptr<const YamlNode>> items = {};  // In a mapping, keys and values alternate.

  [[nodiscard]] bool empty() const { return text.empty() && items.empty(); }
};

// Parses `bytes` (as DecodeText() takes them) as one document. Returns InvalidArgument, with the line, for
// any text that YAML::Load() would silently drop.
absl::StatusOr<std::shared_ptr<const YamlNode>> ParseYamlDocument(std::string_view bytes);

absl::Status ErrorInLine(int line, std::string_view cause);

}  // namespace cairn::kv
