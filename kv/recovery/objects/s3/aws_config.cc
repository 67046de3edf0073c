#include "kv/recovery/objects/s3/aws_config.h"

#include <absl/strings/ascii.h>
#include <absl/strings/numbers.h>
#include <fmt/format.h>
#include <pwd.h>
#include <unistd.h>

#include <array>

#include "kv/config/settings_text.h"
#include "raft/base/status.h"

namespace cairn::kv::recovery::s3 {
namespace {

using Sections = std::map<std::string, Strings>;

// A secret may have # or ; in it, so a comment must follow white space.
std::string_view WithoutComment(std::string_view line) {
  for (std::size_t i = 0; i < line.size(); ++i) {
    if ((line[i] == '#' || line[i] == ';') && (i == 0 || absl::ascii_isspace(line[i - 1])))
      return line.substr(0, i);
  }
  return line;
}

std::string SectionName(std::string_view text) {
  text = TrimSpace(text);
  const std::size_t space = text.find_first_of(" \t");
  if (space == std::string_view::npos) return std::string(text);
  return fmt::format("{} {}", text.substr(0, space), TrimQuotes(text.substr(space)));
}

class AwsFileParser {
 public:
  bool AddLine(std::string_view line) {
    const std::size_t indent = line.find_first_not_of(" \t");
    line = TrimSpace(WithoutComment(line));
    if (line.empty()) return true;
    if (!line.starts_with('[')) return section_ != nullptr && AddSetting(line, indent);
    section_ = &sections[SectionName(line.substr(1, line.find(']') - 1))];
    parent_.clear();
    return line.find(']') != std::string_view::npos;
  }

  Sections sections;

 private:
  bool AddSetting(std::string_view line, std::size_t indent) {
    const bool indented = !parent_.empty() && indent > parent_indent_;
    const std::size_t separator = line.find_first_of("=:");
    if (separator == std::string_view::npos)
      return indented;  // Continues a value; none that we use has two lines.
    std::string name = absl::AsciiStrToLower(std::string(TrimSpace(line.substr(0, separator))));
    if (indented && (*section_)[parent_].empty()) {
      name = parent_ + "." + name;
    } else {
      parent_ = name;
      parent_indent_ = indent;
    }
    const std::string_view value = line.substr(separator + 1);
    // A command's quotes are for the shell.
    (*section_)[name] = name == "credential_process" ? TrimSpace(value) : TrimQuotes(value);
    return true;
  }

  Strings* section_ = nullptr;
  std::string parent_;
  std::size_t parent_indent_ = 0;
};

absl::StatusOr<Sections> LoadAwsFile(AwsConfig& config, const std::string& variable,
                                     const std::string& fallback) {
  const std::string named = config.Variable(variable);
  const std::string path = config.Path(named.empty() ? fallback : named);
  config.files += (config.files.empty() ? "" : " or ") + path;
  const absl::StatusOr<std::string> bytes = ReadSettingsFile(path);
  if (absl::IsNotFound(bytes.status())) return Sections();
  if (!bytes.ok() && !named.empty()) return absl::InvalidArgumentError(bytes.status().message());
  if (!bytes.ok()) {  // A service often may not enter its home directory.
    config.files += " (not readable)";
    return Sections();
  }
  absl::StatusOr<Sections> sections = ParseAwsFile(*bytes);
  return sections.ok() ? sections : Annotate(sections.status(), path);
}

}  // namespace

std::string ValueOf(const Strings& values, const std::string& name) {
  const auto found = values.find(name);
  return found == values.end() ? "" : found->second;
}

absl::StatusOr<Sections> ParseAwsFile(std::string_view bytes) {
  AwsFileParser parser;
  int number = 0;
  for (const std::string& line : TextLines(bytes)) {
    ++number;
    if (!parser.AddLine(line))
      return absl::InvalidArgumentError(
          fmt::format("line {} is neither a [profile] nor a `name = value` below one", number));
  }
  return std::move(parser.sections);
}

Strings AwsEnvironment() {
  Strings variables;
  for (char** entry = environ; *entry != nullptr; ++entry) {
    const std::string_view text = *entry;
    const std::size_t equals = text.find('=');
    // A Kubernetes secret often ends with a newline, and Docker's --env-file keeps quotes.
    if (text.starts_with("AWS_") || text.starts_with("HOME="))
      variables.emplace(text.substr(0, equals), TrimQuotes(text.substr(equals + 1)));
  }
  passwd user{};
  passwd* found = nullptr;
  std::array<char, 4096> buffer;
  if (variables["HOME"].empty()) ::getpwuid_r(::geteuid(), &user, buffer.data(), buffer.size(), &found);
  if (found != nullptr) variables["HOME"] = found->pw_dir;
  return variables;
}

absl::StatusOr<AwsConfig> AwsConfig::Load(const Strings& environment) {
  AwsConfig config{.environment = environment};
  for (const char* variable : {"AWS_DEFAULT_PROFILE", "AWS_PROFILE"}) {
    if (!config.Variable(variable).empty()) config.profile_name = config.Variable(variable);
  }
  CAIRN_ASSIGN_OR_RETURN(Sections secrets,
                         LoadAwsFile(config, "AWS_SHARED_CREDENTIALS_FILE", "~/.aws/credentials"));
  CAIRN_ASSIGN_OR_RETURN(Sections settings, LoadAwsFile(config, "AWS_CONFIG_FILE", "~/.aws/config"));
  const std::string& name = config.profile_name;
  const std::string prefixed = "profile " + name;
  bool found = name == "default";
  // The first value wins. People mix up which file takes the prefix.
  for (const auto& [file, section] :
       {std::pair(&secrets, name), {&settings, prefixed}, {&settings, name}, {&secrets, prefixed}}) {
    found |= file->contains(section);
    // A token belongs to the keys beside it.
    if (config.profile.contains("aws_access_key_id")) (*file)[section].erase("aws_session_token");
    config.profile.merge((*file)[section]);
  }
  if (!found)
    return absl::InvalidArgumentError(fmt::format("the AWS profile '{}' is not in {}", name, config.files));
  if (const std::string services = ValueOf(config.profile, "services"); !services.empty()) {
    if (!settings.contains("services " + services))
      return absl::InvalidArgumentError(fmt::format("the AWS config file has no [services {}]", services));
    for (const auto& [setting, value] : settings["services " + services]) config.profile[setting] = value;
  }
  return config;
}

std::string AwsConfig::Setting(const std::string& name) const {
  const std::string value = Variable("AWS_" + absl::AsciiStrToUpper(name));
  return value.empty() ? ValueOf(profile, name) : value;
}

bool AwsConfig::Enabled(const std::string& name) const {
  bool enabled = false;
  return absl::SimpleAtob(Setting(name), &enabled) && enabled;
}

std::string AwsConfig::Path(const std::string& path) const {
  return path.starts_with("~/") ? Variable("HOME") + path.substr(1) : path;
}

}  // namespace cairn::kv::recovery::s3
