#include "kv/model/text.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_replace.h>
#include <fmt/format.h>

#include <algorithm>
#include <cstdint>

#include "raft/utf8/utf8.h"

namespace cairn::kv {
namespace {

bool IsControlPoint(char32_t point) {
  return point < 0x20 || (point >= 0x7f && point < 0xa0) || (point >= 0x2028 && point <= 0x202e) ||
         (point >= 0x2066 && point <= 0x2069);
}

void AppendJsonEscape(std::string& out, char32_t point) {
  const std::size_t named = std::u32string_view(U"\n\r\t").find(point);
  out += named != std::u32string_view::npos ? std::string{'\\', "nrt"[named]}
                                            : fmt::format("\\u{:04x}", static_cast<std::uint32_t>(point));
}

}  // namespace

std::string EscapeControls(std::string_view text, void (*escape)(std::string& out, char32_t point),
                           bool (*keep)(unsigned char byte, bool valid)) {
  std::string out;
  while (!text.empty()) {
    const auto [length, point] = DecodeUtf8(text);
    const auto first = static_cast<unsigned char>(text[0]);
    const std::size_t taken = std::max<std::size_t>(length, 1);
    if ((length > 0 && !IsControlPoint(point)) || keep(first, length > 0)) {
      out += text.substr(0, taken);
    } else if (length == 0) {
      out += fmt::format("\\x{:02x}", first);
    } else {
      escape(out, point);
    }
    text.remove_prefix(taken);
  }
  return out;
}

std::string EscapeUnprintable(std::string_view text) {
  return EscapeControls(text, AppendJsonEscape, [](unsigned char /*byte*/, bool /*valid*/) { return false; });
}

std::string EscapeInvalidUtf8(std::string_view text) {
  return EscapeControls(text, AppendJsonEscape, [](unsigned char /*byte*/, bool valid) { return valid; });
}

std::string JsonString(std::string_view text) {
  const auto is_plain = [](char c) { return c >= ' ' && c <= '~' && c != '"' && c != '\\'; };
  if (std::ranges::all_of(text, is_plain)) return std::string(1, '"').append(text).append(1, '"');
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
