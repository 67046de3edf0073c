#include "cmd/cairnctl/output/pretty_value.h"

#include <absl/strings/str_replace.h>
#include <absl/strings/str_split.h>
#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <nlohmann/json.hpp>
#include <span>
#include <string>
#include <vector>

#include "cmd/cairnctl/output/go_text.h"
#include "cmd/cairnctl/output/kubernetes_value.h"
#include "raft/json/json.h"
#include "raft/utf8/utf8.h"

namespace cairn::ctl {
namespace {

using DiffLines = std::vector<absl::string_view>;

constexpr std::size_t kDiffNeighbours = 2;
constexpr std::size_t kDiffEditsMax = 2000;  // The search needs memory in the square of this.

struct MarkedLine {
  char mark;
  absl::string_view text;
};

// The greedy search of Myers' "An O(ND) Difference Algorithm and Its Variations".
class EditSearch {
 public:
  EditSearch(const DiffLines& before, const DiffLines& after) : before_(before), after_(after) {}

  // All lines in order, with the fewest edits. Beyond kDiffEditsMax, one text replaces the other.
  std::vector<MarkedLine> Run() {
    for (std::size_t edits = 0; edits <= kDiffEditsMax; ++edits) {
      reach_.emplace_back();
      for (std::size_t removed = 0; removed <= edits; ++removed) {
        std::size_t x = Start(edits, removed);
        std::size_t y = x + edits - 2 * removed;
        for (; x < before_.size() && y < after_.size() && before_[x] == after_[y]; ++x) ++y;
        reach_.back().push_back(x);
        if (x == before_.size() && y == after_.size()) return TraceBack(edits, removed);
      }
    }
    std::vector<MarkedLine> lines;
    for (const absl::string_view line : before_) lines.push_back({'-', line});
    for (const absl::string_view line : after_) lines.push_back({'+', line});
    return lines;
  }

 private:
  [[nodiscard]] bool EndsWithAddition(std::size_t edits, std::size_t removed) const {
    return removed == 0 || (removed < edits && reach_[edits - 1][removed - 1] < reach_[edits - 1][removed]);
  }

  // The position in `before_` directly after the last edit.
  [[nodiscard]] std::size_t Start(std::size_t edits, std::size_t removed) const {
    if (edits == 0) return 0;
    return EndsWithAddition(edits, removed) ? reach_[edits - 1][removed] : reach_[edits - 1][removed - 1] + 1;
  }

  [[nodiscard]] std::vector<MarkedLine> TraceBack(std::size_t edits, std::size_t removed) const {
    std::vector<MarkedLine> lines;
    for (;; --edits) {
      const std::size_t start = Start(edits, removed);
      for (std::size_t x = reach_[edits][removed]; x > start; --x) lines.push_back({' ', before_[x - 1]});
      if (edits == 0) return {lines.rbegin(), lines.rend()};
      if (EndsWithAddition(edits, removed)) {
        lines.push_back({'+', after_[start + edits - 2 * removed - 1]});
      } else {
        lines.push_back({'-', before_[start - 1]});
        --removed;
      }
    }
  }

  const DiffLines& before_;
  const DiffLines& after_;
  // reach_[e][r] is the furthest position in `before_` after e edits, of which r are removals.
  std::vector<std::vector<std::size_t>> reach_;
};

// The removed ("  - ") and added ("  + ") lines with their neighbours; "  ..." stands for the other lines.
// Empty if the texts are equal.
std::string ChangedLines(const std::string& before, const std::string& after) {
  if (before == after) return "";
  const DiffLines old_lines = absl::StrSplit(before, '\n');
  const DiffLines new_lines = absl::StrSplit(after, '\n');
  const std::vector<MarkedLine> lines = EditSearch(old_lines, new_lines).Run();
  std::string out;
  bool skipping = false;
  for (std::size_t i = 0; i < lines.size(); ++i) {
    const auto nearby = std::span(lines)
                            .first(std::min(lines.size(), i + kDiffNeighbours + 1))
                            .subspan(i - std::min(i, kDiffNeighbours));
    const bool shown = std::ranges::any_of(nearby, [](const MarkedLine& line) { return line.mark != ' '; });
    if (shown) out.append({' ', ' ', lines[i].mark, ' '}).append(std::string(lines[i].text)).append("\n");
    if (!shown && !skipping) out += "  ...\n";
    skipping = !shown;
  }
  return out;
}

constexpr std::string_view kJsonSpace = " \t\r\n";
constexpr std::size_t kJsonDepthMax = 64;  // Indentation grows with the square of the depth.

bool IsJsonContainer(std::string_view text) {
  const std::size_t first = text.find_first_not_of(kJsonSpace);
  if (first == std::string_view::npos || (text[first] != '{' && text[first] != '[')) return false;
  // The library takes a NUL for the end of its input.
  return !text.contains('\0') && IsValidJson(text);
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
    if (kJsonSpace.contains(piece[0])) continue;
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
