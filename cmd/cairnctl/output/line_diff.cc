#include "cmd/cairnctl/output/line_diff.h"

#include <absl/strings/str_split.h>

#include <algorithm>
#include <cstddef>
#include <span>
#include <vector>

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

}  // namespace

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

}  // namespace cairn::ctl
