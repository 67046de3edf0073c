#pragma once

#include "kv/recovery/objects/s3/aws_config.h"

// Derives regions and URLs from the configuration, without sending a request. Any thread.
namespace cairn::kv::recovery::s3 {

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
