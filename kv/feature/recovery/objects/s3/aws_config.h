#pragma once

#include <absl/status/statusor.h>

#include <map>
#include <string>
#include <string_view>

namespace cairn::kv::recovery::s3 {

using Strings = std::map<std::string, std::string>;

// Empty if `name` is missing.
std::string ValueOf(const Strings& values, const std::string& name);

// Parses AWS's config or credentials file into its sections. A nested setting is named like
// "s3.endpoint_url". Errors have the line's number, but not its text.
absl::StatusOr<std::map<std::string, Strings>> ParseAwsFile(std::string_view bytes);

// HOME and the AWS_* variables of this process.
Strings AwsEnvironment();

// A copy of AWS's variables and one profile, as of Load(). Any thread may read it.
struct AwsConfig {
  // Reads the files that `environment` selects.
  static absl::StatusOr<AwsConfig> Load(const Strings& environment);

  [[nodiscard]] std::string Variable(const std::string& name) const { return ValueOf(environment, name); }
  // For "ca_bundle": AWS_CA_BUNDLE, or else the profile's ca_bundle.
  [[nodiscard]] std::string Setting(const std::string& name) const;
  [[nodiscard]] bool Enabled(const std::string& name) const;
  // Expands a leading "~/".
  [[nodiscard]] std::string Path(const std::string& path) const;

  Strings environment;
  Strings profile = {};  // From both files, and from its `services` section.
  std::string profile_name = "default";
  std::string files = {};  // For messages.
};

// Derives regions and URLs from the configuration, without sending a request. Any thread.

std::string ConfiguredRegion(const AwsConfig& config);

// These URLs have no final slash. `service` is "s3" or "sts".
absl::StatusOr<std::string> ServiceUrl(const AwsConfig& config, const std::string& service,
                                       const std::string& region);
absl::StatusOr<std::string> BucketUrl(const AwsConfig& config, const std::string& bucket,
                                      const std::string& region);

// Where ECS or EKS serves credentials; empty outside of them.
absl::StatusOr<std::string> ContainerCredentialsUrl(const AwsConfig& config);

// EC2's metadata service. There is no default: it is empty unless the operator has named the address.
absl::StatusOr<std::string> InstanceMetadataUrl(const AwsConfig& config);

// SigV4's canonical forms.
std::string UriEncode(std::string_view text, bool keep_slashes);
std::string CanonicalQuery(const Strings& parameters);

}  // namespace cairn::kv::recovery::s3
