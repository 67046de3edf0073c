#pragma once

#include <absl/time/time.h>

#include <string>

#include "kv/feature/recovery/objects/s3/http_client.h"

namespace cairn::kv::recovery::s3 {

struct AwsCredentials {
  std::string key_id = {};
  std::string secret = {};
  std::string token = {};
  absl::Time expiry = absl::InfiniteFuture();
};

// Adds the headers of Signature Version 4 for S3. Any thread.
// REQUIRES: the URL has a path and is in canonical form, and the headers' names are in lower case.
void SignRequest(HttpClientRequest& request, const AwsCredentials& credentials, const std::string& region,
                 absl::Time now);

// The value for Content-MD5. Empty if OpenSSL lacks MD5, as it does in FIPS mode.
std::string ContentMd5(std::string_view body);

}  // namespace cairn::kv::recovery::s3
