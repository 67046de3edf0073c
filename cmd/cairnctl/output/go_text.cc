#include "cmd/cairnctl/output/go_text.h"

#include <absl/strings/escaping.h>
#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <cmath>

#include "kv/model/text.h"
#include "raft/utf8/utf8.h"

namespace cairn::ctl {
namespace {

// Approximates Go's strconv.IsPrint without its large tables: excludes controls, format characters,
// separators and private use.
bool IsPrintable(char32_t point) {
  if (point < 0x20 || (point >= 0x7f && point <= 0xa0) || point == 0xad) return false;
  if (point == 0x1680 || point == 0x180e || (point >= 0x2000 && point <= 0x200f)) return false;
  if (point >= 0x2028 && point <= 0x202f) return false;
  if (point >= 0x205f && point <= 0x206f) return false;
  if (point == 0x3000 || point == 0xfeff || (point >= 0xfff0 && point <= 0xfffb)) return false;
  if (point >= 0xe000 && point <= 0xf8ff) return false;
  return point < 0xe0000 && (point & 0xfffe) != 0xfffe;
}

void AppendEscaped(std::string& out, char32_t point) {
  const auto value = static_cast<std::uint32_t>(point);
  if (point >= U'\a' && point <= U'\r') {
    out += {'\\', "abtnvfr"[point - U'\a']};
  } else if (value < 0x20 || value == 0x7f) {
    out += fmt::format("\\x{:02x}", value);
  } else if (value < 0x10000) {
    out += fmt::format("\\u{:04x}", value);
  } else {
    out += fmt::format("\\U{:08x}", value);
  }
}

// Parses exactly `digits` digits at the start of `text`.
std::optional<std::uint32_t> Digits(std::string_view text, std::size_t digits, int base) {
  if (text.size() < digits) return std::nullopt;
  std::uint32_t value = 0;
  const char* const end = text.data() + digits;
  const auto [stop, error] = std::from_chars(text.data(), end, value, base);
  if (error != std::errc() || stop != end) return std::nullopt;
  return value;
}

// Decodes the text after a backslash. Returns the length consumed, or 0 for an invalid escape.
std::size_t ReadEscape(std::string_view text, std::string& out) {
  if (text.empty()) return 0;
  constexpr std::string_view kNames = "abfnrtv\\\"";
  constexpr std::string_view kBytes = "\a\b\f\n\r\t\v\\\"";
  if (const std::size_t i = kNames.find(text[0]); i != std::string_view::npos) {
    out += kBytes[i];
    return 1;
  }
  if (text[0] == 'x') {
    const auto byte = Digits(text.substr(1), 2, 16);
    if (!byte.has_value()) return 0;
    out += static_cast<char>(static_cast<unsigned char>(*byte));
    return 3;
  }
  if (text[0] == 'u' || text[0] == 'U') {
    const std::size_t digits = text[0] == 'u' ? 4 : 8;
    const auto point = Digits(text.substr(1), digits, 16);
    if (!point.has_value() || *point > 0x10ffff || (*point >= 0xd800 && *point < 0xe000)) return 0;
    AppendUtf8(out, *point);
    return 1 + digits;
  }
  const auto byte = Digits(text, 3, 8);
  if (!byte.has_value() || *byte > 255) return 0;
  out += static_cast<char>(static_cast<unsigned char>(*byte));
  return 3;
}

// Without trailing zeros: 1.500000 -> "1.5".
std::string Decimal(std::int64_t value, std::int64_t unit) {
  std::string text = std::to_string(value / unit);
  std::int64_t rest = value % unit;
  if (rest == 0) return text;
  std::string fraction;
  for (std::int64_t digit = unit / 10; digit > 0 && rest > 0; digit /= 10) {
    fraction += static_cast<char>('0' + rest / digit);
    rest %= digit;
  }
  return text + "." + fraction;
}

absl::Status StrconvError(std::string_view function, std::string_view text, std::errc error) {
  const char* why = error == std::errc::result_out_of_range ? "value out of range" : "invalid syntax";
  return absl::InvalidArgumentError(fmt::format("strconv.{}: parsing {}: {}", function, Quoted(text), why));
}

}  // namespace

std::string Quoted(std::string_view bytes) {
  std::string out = "\"";
  while (!bytes.empty()) {
    const auto [length, point] = DecodeUtf8(bytes);
    if (length == 0) {
      out += fmt::format("\\x{:02x}", static_cast<unsigned char>(bytes[0]));
    } else if (point == '"' || point == '\\') {
      out += '\\';
      out += bytes[0];
    } else if (IsPrintable(point)) {
      out += bytes.substr(0, length);
    } else {
      AppendEscaped(out, point);
    }
    bytes.remove_prefix(std::max<std::size_t>(length, 1));
  }
  return out + '"';
}

std::string Printable(std::string_view bytes) {
  return kv::EscapeControls(bytes, AppendEscaped, [](unsigned char, bool) { return false; });
}

std::string PrintableLines(std::string_view bytes) {
  return kv::EscapeControls(bytes, AppendEscaped,
                            [](unsigned char byte, bool) { return byte == '\n' || byte == '\t'; });
}

std::string PrintableName(std::string_view bytes) {
  return kv::EscapeControls(bytes, AppendEscaped,
                            [](unsigned char byte, bool valid) { return valid ? byte == 0 : byte >= 0xa0; });
}

std::optional<Unquoted> Unquote(std::string_view text) {
  if (text.empty() || text[0] != '"') return std::nullopt;
  Unquoted result;
  for (std::size_t i = 1; i < text.size();) {
    if (text[i] == '"') {
      result.length = i + 1;
      return result;
    }
    if (text[i] == '\\') {
      const std::size_t taken = ReadEscape(text.substr(i + 1), result.bytes);
      if (taken == 0) return std::nullopt;
      i += 1 + taken;
    } else {
      result.bytes += text[i++];
    }
  }
  return std::nullopt;
}

absl::StatusOr<std::int64_t> ParseInt(std::string_view text, int base) {
  std::string_view digits = text;
  // Unlike Go, from_chars() rejects a plus sign.
  if (digits.starts_with('+') && !digits.starts_with("+-")) digits.remove_prefix(1);
  std::int64_t value = 0;
  const char* end = digits.data() + digits.size();
  const auto [stop, error] = std::from_chars(digits.data(), end, value, base);
  if (error == std::errc() && stop == end) return value;
  return StrconvError("ParseInt", text, error);
}

absl::StatusOr<std::uint64_t> ParseUint(std::string_view text, int base) {
  std::uint64_t value = 0;
  const char* end = text.data() + text.size();
  const auto [stop, error] = std::from_chars(text.data(), end, value, base);
  if (error == std::errc() && stop == end) return value;
  return StrconvError("ParseUint", text, error);
}

std::string GoDuration(std::int64_t nanoseconds) {
  if (nanoseconds == 0) return "0s";
  if (nanoseconds < 1'000) return fmt::format("{}ns", nanoseconds);
  if (nanoseconds < 1'000'000) return Decimal(nanoseconds, 1'000) + "µs";
  if (nanoseconds < 1'000'000'000) return Decimal(nanoseconds, 1'000'000) + "ms";
  constexpr std::int64_t kMinute = 60'000'000'000;
  const std::int64_t minutes = nanoseconds / kMinute;
  std::string seconds = Decimal(nanoseconds % kMinute, 1'000'000'000) + "s";
  if (minutes == 0) return seconds;
  if (minutes < 60) return fmt::format("{}m{}", minutes, seconds);
  return fmt::format("{}h{}m{}", minutes / 60, minutes % 60, seconds);
}

std::string HumanBytes(std::uint64_t bytes) {
  if (bytes < 10) return fmt::format("{} B", bytes);
  constexpr const char* kUnits[] = {"B", "kB", "MB", "GB", "TB", "PB", "EB"};
  const double exponent = std::floor(std::log(static_cast<double>(bytes)) / std::log(1000.0));
  const double value = std::floor(static_cast<double>(bytes) / std::pow(1000, exponent) * 10 + 0.5) / 10;
  const char* unit = kUnits[static_cast<std::size_t>(exponent)];
  return value < 10 ? fmt::format("{:.1f} {}", value, unit) : fmt::format("{:.0f} {}", value, unit);
}

std::string HexBytes(std::string_view bytes) {
  std::string out;
  for (const char c : bytes) out += fmt::format("\\x{:02x}", static_cast<unsigned char>(c));
  return out;
}

std::string Base64(std::string_view bytes) { return absl::Base64Escape({bytes.data(), bytes.size()}); }

std::string QuotedUnlessPlain(std::string_view bytes) {
  const std::string quoted = Quoted(bytes);
  const bool plain = quoted.size() == bytes.size() + 2 && bytes != "-" && !bytes.contains(' ');
  return plain ? std::string(bytes) : quoted;
}

std::string KeyCount(std::int64_t keys) { return fmt::format("{} {}", keys, keys == 1 ? "key" : "keys"); }

}  // namespace cairn::ctl
