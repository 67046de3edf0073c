#include "kv/config/settings_text.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_replace.h>
#include <absl/strings/str_split.h>

#include <algorithm>

#include "raft/base/files.h"
#include "raft/base/saved_text.h"
#include "raft/base/status.h"

namespace cairn::kv {

absl::StatusOr<std::string> ReadSettingsFile(const std::string& path) {
  constexpr std::size_t kMaxSettingsBytes = 4 << 20;
  const files::FileHead file = files::ReadHead(path, kMaxSettingsBytes + 1);
  if (file.error != 0)
    return absl::ErrnoToStatus(file.error, (file.opened ? "cannot read " : "cannot open ") + path);
  if (file.bytes.size() > kMaxSettingsBytes)
    return absl::InvalidArgumentError(path + " is larger than 4 MiB");
  return file.bytes;
}

absl::StatusOr<std::vector<std::string>> TextLines(std::string_view bytes) {
  CAIRN_ASSIGN_OR_RETURN(std::string text, DecodeText(bytes));
  absl::StrReplaceAll({{kByteOrderMark, ""}, {"\u00a0", " "}}, &text);
  std::vector<std::string> lines = absl::StrSplit(text, '\n');
  return lines;
}

std::string_view TrimSpace(std::string_view text) {
  const absl::string_view trimmed = absl::StripAsciiWhitespace({text.data(), text.size()});
  return {trimmed.data(), trimmed.size()};
}

std::string_view TrimQuotes(std::string_view text) {
  text = TrimSpace(text);
  const bool quoted = text.size() >= 2 && text.front() == text.back() && (text[0] == '"' || text[0] == '\'');
  return quoted ? text.substr(1, text.size() - 2) : text;
}

bool IsAlphanumericOr(std::string_view text, std::string_view others) {
  return std::ranges::all_of(text,
                             [&](char each) { return absl::ascii_isalnum(each) || others.contains(each); });
}

bool HasControlCharacter(std::string_view text) { return std::ranges::any_of(text, absl::ascii_iscntrl); }

}  // namespace cairn::kv
