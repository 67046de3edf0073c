#include "kv/feature/recovery/objects/s3/aws_config.h"

#include <absl/strings/ascii.h>
#include <absl/strings/numbers.h>
#include <fmt/format.h>
#include <pwd.h>
#include <unistd.h>

#include <algorithm>
#include <array>

#include "kv/config/settings_text.h"
#include "raft/base/status.h"
#include "raft/base/url.h"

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
    return line.contains(']');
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
  CAIRN_ASSIGN_OR_RETURN(const std::vector<std::string> lines, TextLines(bytes));
  for (const std::string& line : lines) {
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

namespace {

std::string FirstSet(std::initializer_list<std::string> values) {
  const auto* const found =
      std::ranges::find_if(values, [](const std::string& each) { return !each.empty(); });
  return found == values.end() ? "" : *found;
}

std::string EndpointOverride(const AwsConfig& config, const std::string& service) {
  if (config.Enabled("ignore_configured_endpoint_urls")) return "";
  return FirstSet({config.Variable("AWS_ENDPOINT_URL_" + absl::AsciiStrToUpper(service)),
                   config.Variable("AWS_ENDPOINT_URL"), ValueOf(config.profile, service + ".endpoint_url"),
                   ValueOf(config.profile, "endpoint_url"),
                   // Other backup tools read this one. Ignoring it would send the data to AWS.
                   service == "s3" ? config.Variable("AWS_ENDPOINT") : ""});
}

bool IsPlainHttpUrl(std::string_view url) {
  return (url.starts_with("http://") || url.starts_with("https://")) && IsAlphanumericOr(url, ":/.-_~[]");
}

// Whether plain HTTP to it stays on this host.
bool IsLocalAgent(std::string_view authority) {
  if (!IsAlphanumericOr(authority, ".:[]")) return false;
  const std::string_view host =
      authority.ends_with(']') ? authority : authority.substr(0, authority.rfind(':'));
  if (host.starts_with("127.")) return host.find_first_not_of("0123456789.") == std::string_view::npos;
  return host == "localhost" || host == "[::1]" || host == "169.254.170.2" || host == "169.254.170.23" ||
         host == "[fd00:ec2::23]";
}

}  // namespace

std::string ConfiguredRegion(const AwsConfig& config) {
  return FirstSet({config.Variable("AWS_REGION"), config.Variable("AWS_DEFAULT_REGION"),
                   ValueOf(config.profile, "region"), "us-east-1"});
}

absl::StatusOr<std::string> ServiceUrl(const AwsConfig& config, const std::string& service,
                                       const std::string& region) {
  if (region.size() > 64 || !IsAlphanumericOr(region, "-_"))
    return absl::InvalidArgumentError("the AWS region must be a name such as eu-west-1");
  std::string url = EndpointOverride(config, service);
  if (url.empty()) {
    // In GovCloud, the ordinary endpoint of STS is its FIPS endpoint.
    const bool fips =
        config.Enabled("use_fips_endpoint") && !(service == "sts" && region.starts_with("us-gov-"));
    return fmt::format("https://{}{}{}.{}.amazonaws.com{}", service, fips ? "-fips" : "",
                       service == "s3" && config.Enabled("use_dualstack_endpoint") ? ".dualstack" : "",
                       region, region.starts_with("cn-") ? ".cn" : "");
  }
  if (!SplitUrl(url)) url = "https://" + url;
  while (url.ends_with('/')) url.pop_back();
  if (IsPlainHttpUrl(url)) return url;
  return absl::InvalidArgumentError(
      "AWS_ENDPOINT_URL or endpoint_url must look like https://HOST:PORT, without a user or query");
}

absl::StatusOr<std::string> BucketUrl(const AwsConfig& config, const std::string& bucket,
                                      const std::string& region) {
  CAIRN_ASSIGN_OR_RETURN(std::string url, ServiceUrl(config, "s3", region));
  std::string style = FirstSet({config.Variable("AWS_S3_ADDRESSING_STYLE"),
                                config.Enabled("s3_force_path_style") ? "path" : "",
                                ValueOf(config.profile, "s3.addressing_style"), "auto"});
  if (style == "auto") {
    // AWS's wildcard certificates match no name with a dot.
    const bool is_label = IsAlphanumericOr(bucket, "-") && bucket == absl::AsciiStrToLower(bucket);
    style = is_label && EndpointOverride(config, "s3").empty() ? "virtual" : "path";
  }
  if (style == "path") return url + "/" + bucket;
  if (style == "virtual") return url.insert(url.find("://") + 3, bucket + ".");
  return absl::InvalidArgumentError("the S3 addressing style must be auto, path or virtual");
}

absl::StatusOr<std::string> ContainerCredentialsUrl(const AwsConfig& config) {
  const std::string relative = config.Variable("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI");
  std::string url = relative.empty() ? config.Variable("AWS_CONTAINER_CREDENTIALS_FULL_URI")
                                     : "http://169.254.170.2" + relative;
  if (url.empty() || url.starts_with("https://")) return url;
  if (url.starts_with("http://") && IsLocalAgent(url.substr(7, url.find('/', 7) - 7))) return url;
  return absl::InvalidArgumentError(
      "AWS_CONTAINER_CREDENTIALS_FULL_URI must use HTTPS, loopback, or the address of the ECS or EKS agent");
}

absl::StatusOr<std::string> InstanceMetadataUrl(const AwsConfig& config) {
  std::string url = config.Setting("ec2_metadata_service_endpoint");
  if (url.empty() || config.Enabled("ec2_metadata_disabled")) return std::string();
  while (url.ends_with('/')) url.pop_back();
  if (IsPlainHttpUrl(url)) return url;
  return absl::InvalidArgumentError(
      "AWS_EC2_METADATA_SERVICE_ENDPOINT or ec2_metadata_service_endpoint must look like http://HOST");
}

std::string UriEncode(std::string_view text, bool keep_slashes) {
  std::string encoded;
  for (const char each : text) {
    const bool plain = IsAlphanumericOr({&each, 1}, keep_slashes ? "-._~/" : "-._~");
    encoded += plain ? std::string(1, each) : fmt::format("%{:02X}", static_cast<unsigned char>(each));
  }
  return encoded;
}

std::string CanonicalQuery(const Strings& parameters) {
  std::string query;
  for (const auto& [name, value] : parameters)
    query += fmt::format("{}{}={}", query.empty() ? "" : "&", name, UriEncode(value, /*keep_slashes=*/false));
  return query;
}

}  // namespace cairn::kv::recovery::s3
