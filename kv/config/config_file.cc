#include "kv/config/config_file.h"

#include <absl/strings/ascii.h>
#include <absl/strings/numbers.h>
#include <fmt/format.h>
#include <yaml-cpp/yaml.h>

#include <algorithm>
#include <cmath>
#include <map>
#include <set>

#include "kv/config/flag_syntax.h"
#include "kv/config/flag_table.h"
#include "kv/config/yaml_document.h"
#include "raft/base/errno_text.h"
#include "raft/base/files.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

// Also bounds the depth of merges, and the number of warnings.
constexpr int kMaxConfigKeys = 1000;

constexpr std::string_view kClientSection = "client-transport-security";
constexpr std::string_view kPeerSection = "peer-transport-security";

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

absl::StatusOr<std::string> FlagText(const FlagSpec& flag, const YamlNode& node) {
  if (flag.kind == FlagKind::kAlias) return FlagText(*FindFlag(flag.help), node);
  if (node.kind == YamlNode::Kind::kMapping) {
    return ErrorInLine(node.line,
                       fmt::format("{} takes a value, not a mapping; check the indentation", flag.name));
  }
  std::string text;
  if (node.kind == YamlNode::Kind::kList) {
    for (const auto& item : node.items) {
      if (!item->items.empty()) return ErrorInLine(item->line, "the list is nested");
      if (!text.empty()) text += ',';
      text += item->text;
    }
    return text;
  }
  text = node.text;
  while (text.ends_with('\n')) text.pop_back();  // Block scalars end in newlines.
  if (bool on = false; flag.is_switch() && YAML::convert<bool>::decode(YAML::Node(text), on))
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
  // Applies keys in file order, as etcd does. Contrary to the YAML specification, a merge therefore overrides
  // the keys above it.
  absl::Status ReadMapping(const YamlNode& mapping, const std::string& section) {
    if (mapping.kind == YamlNode::Kind::kNull) return absl::OkStatus();
    if (mapping.kind != YamlNode::Kind::kMapping)
      return ErrorInLine(mapping.line, "expected lines of the form 'key: value'");
    std::set<std::string> seen;
    for (std::size_t i = 0; i + 1 < mapping.items.size(); i += 2) {
      const YamlNode& value = *mapping.items[i + 1];
      const int line = mapping.items[i]->line;
      const std::string key = absl::AsciiStrToLower(mapping.items[i]->text);
      if (++keys_ > kMaxConfigKeys) return ErrorInLine(line, "too many keys");
      if (key.empty()) return ErrorInLine(line, "expected the name of a setting before the colon");
      // A pasted no-break space looks like indentation, and would turn a setting into an unknown key.
      if (!std::ranges::all_of(key, absl::ascii_isprint))
        return ErrorInLine(line, "the key or its indentation has an invisible or non-ASCII character");
      if (key == "<<") {
        if (!seen.empty()) Warn(line, "<< overrides the keys above it, as in etcd; put it first");
        CAIRN_RETURN_IF_ERROR(Merge(value, section));
        continue;
      }
      const bool is_section = section.empty() && IsSection(key);
      if (!seen.insert(key).second) {
        Warn(line, fmt::format("{} is repeated; {}", key,
                               is_section ? "the settings of both count" : "the last value counts"));
      }
      CAIRN_RETURN_IF_ERROR(is_section ? ReadMapping(value, key) : ReadValue(section, key, value, line));
    }
    return absl::OkStatus();
  }

  ConfigFile Finish() && {
    // etcd reads these settings only within their section, so that value takes precedence.
    for (const auto& [name, setting] : in_sections_) {
      const auto outside = file_.settings.find(name);
      if (outside != file_.settings.end() && outside->second.value != setting.value) {
        Warn(outside->second.line, fmt::format("{} is overridden by line {}", name, setting.line));
        NoteOverridden(name, outside->second, setting.line);
      }
      file_.settings[name] = setting;
    }
    return std::move(file_);
  }

 private:
  void Warn(int line, std::string_view text) {
    file_.warnings.push_back(fmt::format("line {}: {}", line, text));
  }

  void NoteOverridden(const std::string& name, const ConfigFile::Setting& setting, int by_line) {
    file_.ignored.push_back(
        {.name = name,
         .value = setting.value,
         .reason = fmt::format("{} in line {} is overridden by line {}", name, setting.line, by_line)});
  }

  // An unknown key with a mapping is probably a misspelt section.
  absl::Status NoteUnknown(const std::string& name, const YamlNode& value, int line) {
    const std::string reason = fmt::format("{} in line {} is unknown", name, line);
    const auto text = [](const YamlNode& node) {
      return node.items.empty() ? node.text : node.items.front()->text;
    };
    if (value.kind != YamlNode::Kind::kMapping) {
      file_.ignored.push_back({.name = name, .value = text(value), .reason = reason});
      return absl::OkStatus();
    }
    const std::string_view section = name.starts_with("peer") ? kPeerSection : kClientSection;
    for (std::size_t i = 0; i + 1 < value.items.size(); i += 2) {
      if (++keys_ > kMaxConfigKeys) return ErrorInLine(line, "too many keys");
      file_.ignored.push_back({.name = FlagOfKey(section, value.items[i]->text),
                               .value = text(*value.items[i + 1]),
                               .reason = reason});
    }
    return absl::OkStatus();
  }

  // The first mapping of a list wins.
  absl::Status Merge(const YamlNode& merged, const std::string& section) {
    if (merged.kind != YamlNode::Kind::kList) return ReadMapping(merged, section);
    for (std::size_t i = merged.items.size(); i > 0; --i)
      CAIRN_RETURN_IF_ERROR(ReadMapping(*merged.items[i - 1], section));
    return absl::OkStatus();
  }

  absl::Status ReadValue(const std::string& section, const std::string& key, const YamlNode& value,
                         int line) {
    const std::string name = FlagOfKey(section, key);
    auto& settings = section.empty() ? file_.settings : in_sections_;
    if (const auto earlier = settings.extract(name)) NoteOverridden(name, earlier.mapped(), line);
    if (name == "client-cert-allowed-cn") {
      if (value.empty()) return absl::OkStatus();
      return ErrorInLine(line,
                         "allowed-cn is not enforced for clients; use allowed-hostname, or users and roles");
    }
    const FlagSpec* const flag = FindFlag(name);
    if (flag == nullptr || name == "help" || name == "version" || name == "config-file") {
      Warn(line, "ignoring the unknown setting " + name);
      return NoteUnknown(name, value, line);
    }
    if (value.empty()) return absl::OkStatus();
    CAIRN_ASSIGN_OR_RETURN(std::string text, FlagText(*flag, value));
    // A NUL would truncate a path or a host name.
    if (text.contains('\0')) return ErrorInLine(line, "the value has a NUL character");
    settings[name] = {.value = std::move(text), .line = line};
    return absl::OkStatus();
  }

  ConfigFile file_;
  std::map<std::string, ConfigFile::Setting> in_sections_;
  int keys_ = 0;
};

}  // namespace

absl::StatusOr<ConfigFile> ParseConfigFile(std::string_view text) {
  CAIRN_ASSIGN_OR_RETURN(const auto root, ParseYamlDocument(text));
  ConfigReader reader;
  CAIRN_RETURN_IF_ERROR(reader.ReadMapping(*root, ""));
  return std::move(reader).Finish();
}

absl::StatusOr<std::string> ReadConfigText(const std::string& path) {
  const files::FileHead file = files::ReadHead(path, kMaxYamlBytes);
  if (file.error != 0) return absl::InvalidArgumentError(ErrnoText(file.error));
  if (file.bytes.size() == kMaxYamlBytes)
    return absl::InvalidArgumentError("the file must be smaller than 1 MiB");
  return file.bytes;
}

}  // namespace cairn::kv
