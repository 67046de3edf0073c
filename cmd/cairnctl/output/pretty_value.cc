#include "cmd/cairnctl/output/pretty_value.h"

#include <absl/strings/str_replace.h>
#include <fmt/format.h>

#include <nlohmann/json.hpp>

#include "cmd/cairnctl/output/go_text.h"
#include "cmd/cairnctl/output/kubernetes_value.h"
#include "cmd/cairnctl/output/line_diff.h"
#include "raft/base/utf8.h"

namespace cairn::ctl {
namespace {

constexpr std::string_view kJsonSpace = " \t\r\n";
constexpr std::size_t kJsonDepthMax = 64;  // Indentation grows with the square of the depth.

bool IsJsonContainer(std::string_view text) {
  const std::size_t first = text.find_first_not_of(kJsonSpace);
  if (first == std::string_view::npos || (text[first] != '{' && text[first] != '[')) return false;
  // The library takes a NUL for the end of its input.
  return text.find('\0') == std::string_view::npos && nlohmann::json::accept(text);
}

// A whole string, or else one character. REQUIRES: `rest` is the end of valid JSON.
std::string_view FirstJsonPiece(std::string_view rest) {
  if (rest[0] != '"') return rest.substr(0, 1);
  std::size_t end = 1;
  while (rest[end] != '"') end += rest[end] == '\\' ? 2 : 1;
  return rest.substr(0, end + 1);
}

std::string DecodedValue(std::string_view value) {
  if (const auto object = KubernetesValue::Parse(value)) return object->Text();
  if (const auto json = LayOutJson(value, JsonLayout::kIndented)) return PrintableLines(*json);
  if (!IsUtf8(value)) return Quoted(value);
  if (value.ends_with('\n')) value.remove_suffix(1);
  return PrintableLines(value);
}

}  // namespace

std::optional<std::string> LayOutJson(std::string_view text, JsonLayout layout) {
  if (!IsJsonContainer(text)) return std::nullopt;
  std::string out;
  std::size_t depth = 0;
  while (!text.empty()) {
    const std::string_view piece = FirstJsonPiece(text);
    text.remove_prefix(piece.size());
    if (kJsonSpace.find(piece[0]) != std::string_view::npos) continue;
    if (layout == JsonLayout::kIndented) {
      const bool opened = out.ends_with('{') || out.ends_with('[');
      const bool closes = piece == "}" || piece == "]";
      if (opened && ++depth > kJsonDepthMax) return std::nullopt;
      if (closes) --depth;
      if (opened != closes || out.ends_with(',')) out.append("\n").append(2 * depth, ' ');
      if (out.ends_with(':')) out += ' ';
    }
    out += piece;
  }
  return out;
}

std::string PrettyValue(std::string_view value, std::string_view margin) {
  return fmt::format("{}{}\n", margin,
                     absl::StrReplaceAll(DecodedValue(value), {{"\n", fmt::format("\n{}", margin)}}));
}

std::string PrettyChange(std::string_view before, std::string_view after) {
  if (before == after) return "  (the value is the same)\n";
  const std::string lines = ChangedLines(DecodedValue(before), DecodedValue(after));
  return lines.empty() ? "  (the values differ only in white space or encoding)\n" : lines;
}

}  // namespace cairn::ctl
