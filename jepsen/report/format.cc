#include "jepsen/report/format.h"

#include <fmt/format.h>

#include <array>

namespace cairn::jepsen::report {
namespace {

// Three significant digits, without trailing zeros.
std::string ThreeDigits(double value) {
  std::string text = fmt::format("{:.{}f}", value, value < 9.995 ? 2 : value < 99.95 ? 1 : 0);
  if (!text.contains('.')) return text;
  text.resize(text.find_last_not_of('0') + 1);
  if (text.back() == '.') text.pop_back();
  return text;
}

}  // namespace

std::string FormatCount(std::int64_t count) {
  const std::string digits = fmt::format("{}", count);
  std::string text;
  for (std::size_t i = 0; i < digits.size(); ++i) {
    if (i > 0 && (digits.size() - i) % 3 == 0 && digits[i - 1] != '-') text += ',';
    text += digits[i];
  }
  return text;
}

std::string FormatDuration(std::optional<Nanoseconds> duration) {
  if (!duration.has_value()) return "never";
  struct Unit {
    const char* name;
    double nanoseconds;
  };
  constexpr std::array kUnits = {Unit{"ns", 1}, Unit{"µs", 1e3}, Unit{"ms", 1e6}};
  if (*duration == 0) return "0 s";
  const auto value = static_cast<double>(*duration);
  for (const Unit& unit : kUnits) {
    if (value < 999.5 * unit.nanoseconds) return ThreeDigits(value / unit.nanoseconds) + " " + unit.name;
  }
  if (value < 120e9) return ThreeDigits(value / 1e9) + " s";
  const std::int64_t seconds = *duration / 1'000'000'000;
  if (seconds < 7200) return fmt::format("{} min {} s", seconds / 60, seconds % 60);
  return fmt::format("{} h {} min", seconds / 3600, seconds / 60 % 60);
}

std::string Truncate(std::string text, std::size_t limit) {
  if (text.size() <= limit) return text;
  std::size_t end = limit - 3;
  while (end > 0 && (static_cast<unsigned char>(text[end]) & 0xC0) == 0x80) --end;
  return text.substr(0, end) + "...";
}

std::string FormatTimestamp(Nanoseconds time) {
  return fmt::format("{:.4f} s", static_cast<double>(time) / 1e9);
}

std::string Plural(std::int64_t count, std::string_view noun) {
  return fmt::format("{} {}{}", FormatCount(count), noun, count == 1 ? "" : "s");
}

}  // namespace cairn::jepsen::report
