#pragma once

#include <absl/status/statusor.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace cairn::node {

// Bounds a file, and separately all that its aliases repeat.
inline constexpr std::size_t kMaxYamlBytes = 1 << 20;

// Shared between an anchor and its aliases. No node contains itself.
struct YamlNode {
  enum class Kind : std::uint8_t { kNull, kScalar, kList, kMapping };

  Kind kind = Kind::kNull;
  int line = 0;
  std::string text = {};                                    // Of a scalar.
  std::vector<std::shared_ptr<const YamlNode>> items = {};  // A mapping's are key, value, key, value.

  [[nodiscard]] bool empty() const { return text.empty() && items.empty(); }
};

// Reads all of `bytes` (UTF-8, UTF-16 or UTF-32) as one document. InvalidArgument with the line for any text
// that would be left out, which YAML::Load() does silently.
absl::StatusOr<std::shared_ptr<const YamlNode>> ParseYamlDocument(std::string_view bytes);

absl::Status ErrorInLine(int line, std::string_view cause);

}  // namespace cairn::node
