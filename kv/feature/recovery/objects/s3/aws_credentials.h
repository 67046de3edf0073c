#pragma once

#include "kv/feature/recovery/objects/s3/aws_config.h"
#include "kv/feature/recovery/objects/s3/aws_signature.h"
#include "kv/feature/recovery/objects/s3/http_client.h"

namespace cairn::kv::recovery::s3 {

// Takes credentials from the first of: variables, a web identity, the profile, a container agent, the EC2
// instance profile. Keeps fetched ones until shortly before they expire. Thread-safe.
class CredentialChain {
 public:
  explicit CredentialChain(HttpClient& http) : http_(http) {}

  absl::StatusOr<AwsCredentials> Get(const AwsConfig& config);
  // Call when the server rejects them.
  void Invalidate();

 private:
  using Fetch = absl::StatusOr<AwsCredentials> (*)(HttpClient&, const AwsConfig&);

  absl::StatusOr<AwsCredentials> Find(const AwsConfig& config);
  absl::StatusOr<AwsCredentials> Cached(Fetch fetch, const AwsConfig& config, std::string_view source);

  HttpClient& http_;
  absl::Mutex mu_;
  AwsCredentials fetched_ ABSL_GUARDED_BY(mu_) = {.expiry = absl::InfinitePast()};
  absl::Time refresh_ ABSL_GUARDED_BY(mu_) = absl::InfinitePast();
};

}  // namespace cairn::kv::recovery::s3
