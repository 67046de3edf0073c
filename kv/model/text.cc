#include "kv/model/text.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_replace.h>
#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <optional>

#include "raft/base/utf8.h"

namespace cairn::kv {
namespace {

struct TextUnit {
  std::string_view bytes;
  std::optional<std::uint32_t> code_point = {};  // Empty for one byte that is not UTF-8.
};

// REQUIRES: `text` is not empty.
TextUnit FirstTextUnit(std::string_view text) {
  const auto [length, point] = DecodeUtf8(text);
  if (length == 0) return {.bytes = text.substr(0, 1)};
  return {.bytes = text.substr(0, length), .code_point = point};
}

bool IsPrintablePoint(std::uint32_t point) {
  const bool control = point < 0x20 || (point >= 0x7f && point <= 0x9f);
  const bool changes_layout = (point >= 0x2028 && point <= 0x202e) || (point >= 0x2066 && point <= 0x2069);
  return !control && !changes_layout;
}

enum class EscapedUnits : std::uint8_t { kInvalid, kUnprintable };

std::string EscapeTextUnits(std::string_view text, EscapedUnits which) {
  std::string escaped;
  while (!text.empty()) {
    const auto [bytes, point] = FirstTextUnit(text);
    text.remove_prefix(bytes.size());
    if (!point) {
      escaped += fmt::format("\\x{:02x}", static_cast<unsigned char>(bytes.front()));
    } else if (which == EscapedUnits::kInvalid || IsPrintablePoint(*point)) {
      escaped += bytes;
    } else if (const std::size_t named = std::string_view("\n\r\t").find(bytes);
               named != std::string_view::npos) {
      escaped += {'\\', "nrt"[named]};
    } else {
      escaped += fmt::format("\\u{:04x}", *point);
    }
  }
  return escaped;
}

}  // namespace

std::string EscapeUnprintable(std::string_view text) {
  return EscapeTextUnits(text, EscapedUnits::kUnprintable);
}

std::string EscapeInvalidUtf8(std::string_view text) { return EscapeTextUnits(text, EscapedUnits::kInvalid); }

std::string JsonString(std::string_view text) {
  const std::string quotable = absl::StrReplaceAll(EscapeInvalidUtf8(text), {{"\\", "\\\\"}, {"\"", "\\\""}});
  return fmt::format("\"{}\"", EscapeUnprintable(quotable));
}

std::string ShellWord(std::string_view text) {
  const auto is_plain = [](char c) {
    return absl::ascii_isalnum(static_cast<unsigned char>(c)) ||
           std::string_view("/._-:,@=%+").find(c) != std::string_view::npos;
  };
  if (!text.empty() && std::ranges::all_of(text, is_plain)) return std::string(text);
  if (EscapeUnprintable(text) == text)
    return fmt::format("'{}'", absl::StrReplaceAll(std::string(text), {{"'", "'\\''"}}));
  // No quote is left inside, so that a shell without $'...' still reads one word and runs nothing.
  std::string word = "$'";
  for (const char c : text)
    word += is_plain(c) ? std::string(1, c) : fmt::format("\\{:03o}", static_cast<unsigned char>(c));
  return word + "'";
}

}  // namespace cairn::kv
