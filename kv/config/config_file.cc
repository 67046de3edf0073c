#include "kv/config/config_file.h"

#include <absl/strings/ascii.h>
#include <absl/strings/numbers.h>
#include <fmt/format.h>
#include <yaml-cpp/yaml.h>

#include <algorithm>
#include <cerrno>
#include <cmath>
#include <fstream>
#include <set>

#include "kv/config/flags.h"
#include "raft/base/errno_text.h"
#include "raft/base/status.h"

namespace cairn::node {
namespace {

constexpr std::size_t kMaxConfigBytes = 1 << 20;
// Aliases can repeat a node, or make a mapping contain itself.
constexpr int kMaxConfigKeys = 1000;

constexpr std::string_view kClientSection = "client-transport-security";
constexpr std::string_view kPeerSection = "peer-transport-security";

absl::Status BadNode(const YAML::Node& node, std::string_view cause) {
  return absl::InvalidArgumentError(fmt::format("line {}: {}", node.Mark().line + 1, cause));
}

bool IsSection(std::string_view key) {
  return key == kClientSection || key == kPeerSection || key == "socket-options" || key == "discovery-config";
}

std::string FlagOfKey(std::string_view section, const std::string& key) {
  const bool allowed = key.starts_with("allowed-");
  if (section == kPeerSection) return (allowed ? "peer-cert-" : "peer-") + key;
  if (section == kClientSection && allowed) return "client-cert-" + key;
  if (section == kClientSection && key == "crl-file") return "client-crl-file";
  if (section == "socket-options") return "socket-" + key;
  if (key == "experimental-snapshot-catch-up-entries") return "experimental-snapshot-catchup-entries";
  return key;
}

absl::StatusOr<std::string> FlagText(const FlagSpec& flag, const YAML::Node& node) {
  if (flag.kind == FlagKind::kOlderName) return FlagText(*FindFlag(flag.help), node);
  if (node.IsMap())
    return BadNode(node, fmt::format("{} takes a value, not a mapping; check the indentation", flag.name));
  std::string text;
  if (node.IsSequence()) {
    for (const YAML::Node& item : node) {
      if (item.IsMap() || item.IsSequence() || text.size() > kMaxConfigBytes)
        return BadNode(node, "the list is nested or too long");
      if (!text.empty()) text += ',';
      text += item.Scalar();
    }
    return text;
  }
  text = node.Scalar();
  while (text.ends_with('\n')) text.pop_back();  // Of a block scalar.
  if (bool on = false; flag.is_switch() && YAML::convert<bool>::decode(node, on))
    return std::string(on ? "true" : "false");
  // Templates write large integers as 8.589934592e+09, and Go writes durations in nanoseconds.
  if (double number = 0; absl::SimpleAtod(text, &number) && number == std::floor(number)) {
    if (flag.kind == FlagKind::kDuration) return fmt::format("{:.0f}ns", number);
    if (flag.kind == FlagKind::kNumber && !ParseNumber(text)) return fmt::format("{:.0f}", number);
  }
  return text;
}

class ConfigReader {
 public:
  absl::Status TakeMapping(const YAML::Node& mapping, std::string_view section) {
    if (mapping.IsNull()) return absl::OkStatus();
    if (!mapping.IsMap()) return BadNode(mapping, "expected lines of the form 'key: value'");
    for (const auto& entry : mapping) {
      if (++keys_ > kMaxConfigKeys)
        return BadNode(entry.first, "too many keys, or an alias that contains itself");
      if (entry.first.Scalar() == "<<") CAIRN_RETURN_IF_ERROR(Merge(entry.second, section));
    }
    std::set<std::string> seen;
    for (const auto& entry : mapping) {
      const std::string key = absl::AsciiStrToLower(entry.first.Scalar());
      if (key == "<<") continue;
      // A pasted no-break space looks like indentation, and would turn a setting into an unknown key.
      if (!std::ranges::all_of(key, absl::ascii_isprint))
        return BadNode(entry.first, "the key or its indentation has an invisible or non-ASCII character");
      const int line = entry.first.Mark().line + 1;
      if (!seen.insert(key).second)
        file_.warnings.push_back(fmt::format("line {}: {} is repeated; the last value counts", line, key));
      CAIRN_RETURN_IF_ERROR(section.empty() && IsSection(key)
                                ? TakeMapping(entry.second, key)
                                : TakeValue(FlagOfKey(section, key), entry.second, line));
    }
    return absl::OkStatus();
  }

  ConfigFile Finish() && { return std::move(file_); }

 private:
  // yaml-cpp leaves merge keys to its caller. The first mapping of a list wins.
  absl::Status Merge(const YAML::Node& merged, std::string_view section) {
    if (!merged.IsSequence()) return TakeMapping(merged, section);
    for (std::size_t i = merged.size(); i > 0; --i)
      CAIRN_RETURN_IF_ERROR(TakeMapping(merged[i - 1], section));
    return absl::OkStatus();
  }

  absl::Status TakeValue(const std::string& name, const YAML::Node& value, int line) {
    file_.settings.erase(name);
    if (value.size() == 0 && value.Scalar().empty()) return absl::OkStatus();
    if (name == "client-cert-allowed-cn")
      return BadNode(value,
                     "allowed-cn is not enforced for clients; use allowed-hostname, or users and roles");
    const FlagSpec* const flag = FindFlag(name);
    if (flag == nullptr || name == "help" || name == "version") {
      file_.warnings.push_back(fmt::format("line {}: ignoring the unknown setting {}", line, name));
      return absl::OkStatus();
    }
    CAIRN_ASSIGN_OR_RETURN(std::string text, FlagText(*flag, value));
    file_.settings[name] = {.value = std::move(text), .line = line};
    return absl::OkStatus();
  }

  ConfigFile file_;
  int keys_ = 0;
};

}  // namespace

absl::StatusOr<ConfigFile> ParseConfigFile(std::string text) {
  if (text.find('\0') == std::string::npos) {  // Otherwise UTF-16 or UTF-32, which yaml-cpp decodes.
    // yaml-cpp 0.7 takes no lone CR for a line break, and misses an unclosed quote before a final one.
    for (std::size_t i = 0; i < text.size(); ++i) {
      if (text[i] == '\r' && text[i + 1] != '\n') text[i] = '\n';
    }
    absl::StripTrailingAsciiWhitespace(&text);
  }
  try {
    ConfigReader reader;
    CAIRN_RETURN_IF_ERROR(reader.TakeMapping(YAML::Load(text), ""));
    return std::move(reader).Finish();
  } catch (const YAML::Exception& error) {
    return absl::InvalidArgumentError(
        fmt::format("line {}: invalid YAML: {}", error.mark.line + 1, error.msg));
  }
}

absl::StatusOr<ConfigFile> ReadConfigFile(const std::string& path) {
  std::string text(kMaxConfigBytes, '\0');
  std::ifstream file(path, std::ios::binary);
  if (file.read(text.data(), std::ssize(text)))
    return absl::InvalidArgumentError("the file must be smaller than 1 MiB");
  if (!file.eof()) return absl::InvalidArgumentError(ErrnoText(errno));
  text.resize(static_cast<std::size_t>(file.gcount()));
  return ParseConfigFile(std::move(text));
}

}  // namespace cairn::node
