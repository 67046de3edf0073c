#include "cmd/cairnctl/contexts/context_file.h"

#include <fmt/format.h>

#include <algorithm>
#include <system_error>
#include <vector>

#include "cmd/cairnctl/cli/exit_code.h"
#include "cmd/cairnctl/output/go_text.h"
#include "kv/config/environment.h"
#include "kv/config/flag_syntax.h"
#include "kv/config/yaml_document.h"
#include "kv/model/text.h"
#include "raft/base/errno_text.h"
#include "raft/base/files.h"
#include "raft/base/join_text.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

using YamlKind = kv::YamlNode::Kind;
using YamlEntries = std::map<std::string, const kv::YamlNode*>;

constexpr std::size_t kContextNameBytesMax = 253;

absl::StatusOr<YamlEntries> EntriesOfMapping(const kv::YamlNode& node) {
  if (node.kind != YamlKind::kMapping && node.kind != YamlKind::kNull)
    return kv::ErrorInLine(node.line, "expected 'name: value'");
  YamlEntries entries;
  for (std::size_t i = 0; i + 1 < node.items.size(); i += 2) {
    const kv::YamlNode& name = *node.items[i];
    if (!entries.emplace(name.text, node.items[i + 1].get()).second)
      return kv::ErrorInLine(name.line, Quoted(name.text) + " appears twice");
  }
  return entries;
}

bool IsPrintableSetting(const std::string& text) { return !text.empty() && Printable(text) == text; }

absl::Status CheckContextSetting(const std::string& flag, const std::string& value) {
  if (flag == "password" || (flag == "user" && value.contains(':')))
    return BadArguments("a context holds no password; cairnctl asks for it, or reads CAIRNCTL_PASSWORD");
  if (std::ranges::count(kContextFlags, flag) == 0)
    return BadArguments(
        fmt::format("unknown setting {}; a context has {}", Quoted(flag), JoinText(kContextFlags, ", ")));
  if (!IsPrintableSetting(value)) return BadArguments(flag + " needs one value of printable UTF-8 text");
  if (flag.starts_with("insecure-") && !kv::ParseSwitch(value))
    return BadArguments(flag + " must be true or false");
  return absl::OkStatus();
}

absl::StatusOr<ContextSettings> ParseContext(const std::string& name, const kv::YamlNode& node) {
  CAIRN_ASSIGN_OR_RETURN(const YamlEntries entries, EntriesOfMapping(node));
  ContextSettings settings;
  for (const auto& [flag, value] : entries) {
    std::string& text = settings[flag] = value->text;
    if (flag == "endpoints" && value->kind == YamlKind::kList) {
      for (const auto& item : value->items) {
        if (item->text.empty()) return kv::ErrorInLine(item->line, "expected an endpoint");
        text.append(text.empty() ? "" : ",").append(item->text);
      }
    }
    if (const absl::Status status = CheckContextSetting(flag, text); !status.ok())
      return kv::ErrorInLine(value->line, MessageOf(status));
  }
  if (const absl::Status status = CheckContext(name, settings); !status.ok())
    return kv::ErrorInLine(node.line, MessageOf(status));
  return settings;
}

}  // namespace

absl::Status CheckContext(const std::string& name, const ContextSettings& settings) {
  if (!IsPrintableSetting(name) || name.size() > kContextNameBytesMax)
    return BadArguments(
        fmt::format("a context needs a name of printable text, up to {} bytes", kContextNameBytesMax));
  for (const auto& [flag, value] : settings) CAIRN_RETURN_IF_ERROR(CheckContextSetting(flag, value));
  if (settings.contains("endpoints") || settings.contains("discovery-srv")) return absl::OkStatus();
  return BadArguments(fmt::format("the context {} needs endpoints", Quoted(name)));
}

std::filesystem::path ContextFile::Path() {
  std::string given = kv::Getenv("CAIRNCTL_CONTEXTS_FILE").value_or("");
  const std::string configuration = kv::Getenv("XDG_CONFIG_HOME").value_or("");
  const std::string home = kv::Getenv("HOME").value_or("");
  if (!given.empty()) return given;
  if (configuration.starts_with('/')) return configuration + "/cairn/contexts.yaml";
  return home.starts_with('/') ? home + "/.config/cairn/contexts.yaml" : "";
}

absl::StatusOr<ContextFile> ContextFile::Load() {
  const std::string path = Path();
  // A service account often has a HOME that it may not enter, which counts as having no file.
  if (std::error_code error; !std::filesystem::exists(path, error)) return ContextFile();
  const files::FileHead head = files::ReadHead(path, kv::kMaxYamlBytes + 1);
  if (head.error != 0) return BadArguments(fmt::format("cannot read {}: {}", path, ErrnoText(head.error)));
  if (head.bytes.size() > kv::kMaxYamlBytes) return BadArguments(path + " is larger than 1 MiB");
  absl::StatusOr<ContextFile> file = Parse(head.bytes);
  if (!file.ok()) return BadArguments(fmt::format("{}, {}", path, MessageOf(file.status())));
  return file;
}

absl::StatusOr<ContextFile> ContextFile::Parse(std::string_view text) {
  CAIRN_ASSIGN_OR_RETURN(const auto root, kv::ParseYamlDocument(text));
  CAIRN_ASSIGN_OR_RETURN(const YamlEntries fields, EntriesOfMapping(*root));
  ContextFile file;
  for (const auto& [field, value] : fields) {
    if (field == "current") {
      if (!value->empty() && !IsPrintableSetting(value->text))
        return kv::ErrorInLine(value->line, "current needs one name");
      file.current = value->text;
      continue;
    }
    if (field != "contexts")
      return kv::ErrorInLine(
          value->line, fmt::format("unknown field {}; the file has current and contexts", Quoted(field)));
    CAIRN_ASSIGN_OR_RETURN(const YamlEntries entries, EntriesOfMapping(*value));
    for (const auto& [name, node] : entries) {
      CAIRN_ASSIGN_OR_RETURN(file.contexts[name], ParseContext(name, *node));
    }
  }
  return file;
}

std::string ContextFile::Text() const {
  // A JSON string is a YAML scalar.
  std::string text = fmt::format("current: {}\ncontexts:\n", kv::JsonString(current));
  for (const auto& [name, settings] : contexts) {
    text += fmt::format("  {}:\n", kv::JsonString(name));
    for (const char* flag : kContextFlags) {
      if (settings.contains(flag))
        text += fmt::format("    {}: {}\n", flag, kv::JsonString(settings.at(flag)));
    }
  }
  return text;
}

absl::StatusOr<ContextSettings> ContextFile::Find(const std::string& name) const {
  if (contexts.contains(name)) return contexts.at(name);
  std::vector<std::string> names;
  for (const auto& context : contexts) names.push_back(Quoted(context.first));
  return BadArguments(fmt::format(
      "there is no context {}; {}{}", Quoted(name),
      names.empty() ? "`cairnctl context add` makes one" : Path().string() + " has ", JoinText(names, ", ")));
}

}  // namespace cairn::ctl
