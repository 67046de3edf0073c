#include "kv/config/flag_syntax.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_replace.h>
#include <absl/time/time.h>

#include <algorithm>
#include <charconv>
#include <cmath>
#include <limits>
#include <string>

namespace cairn::kv {

bool FlagScanner::Next() {
  if (rest_.empty()) return false;
  argument_ = rest_.front();
  rest_ = rest_.subspan(1);
  if (!is_flag()) return true;
  const std::string_view body = argument_.substr(argument_[1] == '-' ? 2 : 1);
  name_ = body.substr(0, is_shorthand() ? 1 : body.find('='));
  suffix_ = body.substr(name_.size());
  return true;
}

std::optional<std::string_view> FlagScanner::TakeValue(bool is_switch) {
  if (has_inline_value()) return suffix_.substr(suffix_[0] == '=' ? 1 : 0);
  if (is_switch) return "true";
  if (rest_.empty()) return std::nullopt;
  const std::string_view value = rest_.front();
  rest_ = rest_.subspan(1);
  return value;
}

std::optional<bool> ParseSwitch(std::string_view text) {
  for (const std::string_view yes : {"1", "t", "T", "true", "TRUE", "True"}) {
    if (text == yes) return true;
  }
  for (const std::string_view no : {"0", "f", "F", "false", "FALSE", "False"}) {
    if (text == no) return false;
  }
  return std::nullopt;
}

std::optional<std::int64_t> ParseNumber(std::string_view text) {
  const bool negative = text.starts_with('-');
  if (negative || text.starts_with('+')) text.remove_prefix(1);
  int base = 10;
  if (text.size() > 1 && text.front() == '0') {
    const char prefix = absl::ascii_tolower(static_cast<unsigned char>(text[1]));
    base = prefix == 'x' ? 16 : prefix == 'o' ? 8 : prefix == 'b' ? 2 : 10;
  }
  std::string digits(text.substr(base == 10 ? 0 : 2));
  std::erase(digits, '_');
  std::uint64_t magnitude = 0;
  const char* const end = digits.data() + digits.size();
  const auto [stopped, error] = std::from_chars(digits.data(), end, magnitude, base);
  if (error != std::errc() || stopped != end) return std::nullopt;
  // etcd's unsigned flags are given their maximum to mean "no limit".
  const auto number =
      static_cast<std::int64_t>(std::min<std::uint64_t>(magnitude, std::numeric_limits<std::int64_t>::max()));
  return negative ? -number : number;
}

std::optional<std::int64_t> ParseMilliseconds(std::string_view text, FlagDialect dialect) {
  absl::Duration duration;
  // Go also takes either Greek mu.
  const std::string ascii = absl::StrReplaceAll(std::string(text), {{"\u00b5", "u"}, {"\u03bc", "u"}});
  if (!absl::ParseDuration(ascii, &duration)) return std::nullopt;
  const double total = absl::ToDoubleMilliseconds(duration);
  if (total < 0 || total > (dialect == FlagDialect::kClient ? 1e12 : 1e15)) return std::nullopt;
  // A positive duration never rounds to zero, which often means "off" or "the default".
  return total > 0 ? std::max<std::int64_t>(std::llround(total), 1) : 0;
}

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
