#include "kv/config/byte_size.h"

#include <absl/strings/ascii.h>

#include <charconv>
#include <cmath>
#include <string>

namespace cairn::kv {

std::optional<std::uint64_t> ParseByteSize(std::string_view text) {
  const absl::string_view size = absl::StripAsciiWhitespace({text.data(), text.size()});
  double bytes = 0;
  const auto [rest, error] = std::from_chars(size.data(), size.data() + size.size(), bytes);
  if (error != std::errc()) return std::nullopt;
  const std::string unit = absl::AsciiStrToLower(
      absl::StripAsciiWhitespace(size.substr(static_cast<std::size_t>(rest - size.data()))));
  if (!unit.empty() && unit != "b") {
    const std::size_t power = std::string_view("kmgt").find(unit.front());
    const std::string suffix = unit.substr(1);
    const bool binary = suffix.empty() || suffix == "i" || suffix == "ib";
    if (power == std::string_view::npos || (!binary && suffix != "b")) return std::nullopt;
    bytes *= std::pow(binary ? 1024 : 1000, power + 1);
  }
  if (!(bytes >= 0 && bytes < 0x1p64)) return std::nullopt;
  return static_cast<std::uint64_t>(std::ceil(bytes));  // Rounds up, because 0 means no limit.
}

}  // namespace cairn::kv
