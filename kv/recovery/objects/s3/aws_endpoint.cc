#include "kv/recovery/objects/s3/aws_endpoint.h"

#include <absl/strings/ascii.h>
#include <fmt/format.h>

#include <algorithm>

#include "kv/config/settings_text.h"
#include "raft/base/status.h"
#include "raft/base/url.h"

namespace cairn::kv::recovery::s3 {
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
    return fmt::format("https://{}{}{}.{}.amazonaws.com{}", service,
                       config.Enabled("use_fips_endpoint") ? "-fips" : "",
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
