#include "kv/config/stray_text.h"

#include <absl/strings/escaping.h>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string>
#include <vector>

#include "kv/config/settings_text.h"
#include "kv/config/urls.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

// The ordinary space, those that do not break or are wide, and the characters without width.
constexpr auto kInvisible = std::to_array<std::string_view>(
    {" ", "\u00a0", "\u202f", "\u3000", "\u200b", "\u200c", "\u200d", "\u2060", "\ufeff"});
constexpr auto kQuotes = std::to_array<std::string_view>({"\"", "'", "\u2018", "\u2019", "\u201c", "\u201d"});

bool HasAtEdge(std::string_view text, const auto& pieces) {
  return std::ranges::any_of(
      pieces, [text](std::string_view piece) { return text.starts_with(piece) || text.ends_with(piece); });
}

absl::Status StrayText(std::string_view flag, std::string_view value, std::string_view what) {
  return absl::InvalidArgumentError(
      fmt::format("--{} has the value '{}', {}", flag, absl::CHexEscape(std::string(value)), what));
}

absl::Status CheckValue(std::string_view flag, std::string_view value) {
  if (HasComment(value) || value.starts_with('#'))
    return StrayText(flag, value, "with a comment in it; give that a line of its own");
  if (HasAtEdge(value, kQuotes)) return StrayText(flag, value, "with quotes in it; remove them");
  if (HasInvisibleEdge(value) || HasControlCharacter(value))
    return StrayText(flag, value,
                     "with a space at an end, a line break or an invisible character; remove it");
  return absl::OkStatus();
}

// A prefix is matched byte for byte. A shorter one covers any keys that really have such characters.
absl::Status CheckAuditPrefixes(const std::string& list) {
  constexpr std::string_view kFlag = "audit-prefix";
  const std::vector<std::string> prefixes = SplitAtCommas(list);
  if (prefixes.empty() && !list.empty()) return StrayText(kFlag, list, "which lists no prefix");
  for (const std::string& prefix : prefixes) {
    if (prefix.starts_with('[') || prefix.contains(" /") || prefix.contains(";/"))
      return StrayText(kFlag, prefix, "which is taken as one prefix; separate prefixes with commas alone");
    if (prefix.find('*') < prefix.size() - 1)
      return StrayText(kFlag, prefix, "but a prefix is not a pattern; end it before the first *");
  }
  return absl::OkStatus();
}

}  // namespace

bool HasInvisibleEdge(std::string_view text) {
  return !text.empty() && (HasAtEdge(text, kInvisible) || HasControlCharacter(text.substr(0, 1)) ||
                           HasControlCharacter(text.substr(text.size() - 1)));
}

bool HasComment(std::string_view text) { return text.contains(" #") || text.contains("\t#"); }

absl::Status CheckProtectingValues(const FlagValues& flags) {
  // The other settings of this kind are numbers, switches or files to read, which fail by themselves.
  for (const std::string_view flag :
       {"audit-prefix", "audit-log", "client-cert-allowed-hostname", "peer-cert-allowed-cn",
        "peer-cert-allowed-hostname", "host-whitelist", "cors"}) {
    for (const std::string& item : SplitAtCommas(flags.Text(flag, "")))
      CAIRN_RETURN_IF_ERROR(CheckValue(flag, item));
  }
  CAIRN_RETURN_IF_ERROR(CheckAuditPrefixes(flags.Text("audit-prefix", "")));
  CAIRN_RETURN_IF_ERROR(CheckValue("backup-dir", flags.Text("backup-dir", "")));
  return CheckValue("archive", TrimQuotes(flags.Text("archive", "")));  // ParseObjectUrl() trims it too.
}

absl::Status CheckNewNames(const FlagValues& flags) {
  for (const std::string_view flag : {"data-dir", "wal-dir"})
    CAIRN_RETURN_IF_ERROR(CheckValue(flag, flags.Text(flag, "")));
  // As in etcd, a name may hold any bytes between its ends.
  if (const std::string name = flags.Text("name", "");
      HasComment(name) || HasAtEdge(name, kQuotes) || HasInvisibleEdge(name))
    return CheckValue("name", name);
  for (const std::string& output : SplitAtCommas(flags.Text("log-outputs", "")))
    CAIRN_RETURN_IF_ERROR(CheckValue("log-outputs", output));
  for (const std::string_view flag :
       {"data-dir", "wal-dir", "backup-dir", "archive", "audit-log", "log-outputs"}) {
    // Other variables pass, because working setups have copied "${name}.etcd" from etcd's help.
    const std::string path = flags.Text(flag, "");
    if (path.starts_with('~') || path.starts_with("$HOME") || path.starts_with("${HOME}"))
      return StrayText(flag, path, "but only a shell expands ~ and $HOME; write the path out");
  }
  return absl::OkStatus();
}

}  // namespace cairn::kv
