#include "cmd/cairnctl/commands/kv/put_line.h"

#include <absl/strings/ascii.h>

#include <algorithm>
#include <string>

#include "kv/config/settings_text.h"
#include "kv/config/stray_text.h"
#include "raft/utf8/utf8.h"

namespace cairn::ctl {
namespace {

bool IsInQuotes(std::string_view cell) {
  return cell.size() >= 2 && cell.front() == '"' && cell.back() == '"';
}

// Detects how spreadsheets export a cell that contains quotes. No JSON string looks like this.
bool HasDoubledQuotes(std::string_view cell) {
  return IsInQuotes(cell) && cell.substr(1, cell.size() - 2).find("\"\"") != std::string_view::npos;
}

}  // namespace

absl::StatusOr<std::optional<PutLine>> ParsePutLine(std::string_view line, InputLineReader::Mode mode) {
  const bool text = mode == InputLineReader::Mode::kText;
  // 0x1A is the end-of-file mark of DOS tools.
  if (line.empty() || (text && line.find_first_not_of(" \t\x1A") == std::string_view::npos))
    return std::nullopt;
  const std::size_t tab = line.find('\t');
  if (tab == 0 || tab == std::string_view::npos)
    return absl::InvalidArgumentError("is not a key, a tab and a value");
  const PutLine put{.key = line.substr(0, tab), .value = line.substr(tab + 1)};
  if (!text) return put;
  if (!IsUtf8(line)) return absl::InvalidArgumentError("is not UTF-8: save the file as UTF-8");
  if (put.value.contains('\t')) return absl::InvalidArgumentError("has more than two columns");
  if (IsInQuotes(put.key) || HasDoubledQuotes(put.value)) {
    return absl::InvalidArgumentError("is quoted as by a spreadsheet: export it without quoting");
  }
  if (kv::HasInvisibleEdge(put.key))
    return absl::InvalidArgumentError("has spaces or invisible characters around its key");
  return put;
}

bool IsTitleRow(const PutLine& put) {
  constexpr std::string_view kKeyTitles[] = {"key",     "keys",      "name",    "path",
                                             "setting", "parameter", "property"};
  const auto title = [](std::string_view cell) {
    return absl::AsciiStrToLower(std::string(kv::TrimSpace(cell.substr(cell.starts_with('#') ? 1 : 0))));
  };
  const std::string value = title(put.value);
  return (value == "value" || value == "values") && std::ranges::contains(kKeyTitles, title(put.key));
}

}  // namespace cairn::ctl
