#pragma once

#include <utility>

#include "kv/recovery/objects/s3/aws_credentials.h"
#include "kv/recovery/objects/s3/http_client.h"

namespace cairn::kv::recovery::s3 {

struct Request {
  std::string method = "GET";
  std::string key = {};  // Empty for the bucket.
  Strings query = {};
  Strings headers = {};
  std::string_view body = {};
  std::string_view root = {};   // Of the XML response, if there is one.
  bool creates_object = false;  // Such a request takes the headers for server-side encryption.
};

// Sends signed requests to one bucket, and retries them with exponential backoff. Each attempt rereads AWS's
// files, so rotated credentials take effect at once. Thread-safe.
class S3Client {
 public:
  S3Client(std::string bucket, absl::Duration timeout) : bucket_(std::move(bucket)), http_(timeout) {}

  // Returns only a successful response. Errors name the bucket and key.
  absl::StatusOr<HttpClientResponse> Send(Request request);
  void Cancel() { http_.Cancel(); }

 private:
  absl::StatusOr<HttpClientResponse> SendWithRetries(const Request& request);
  absl::StatusOr<HttpClientResponse> Attempt(const Request& request, const AwsConfig& config,
                                             const std::string& region, bool short_timeout);
  std::string Region(const AwsConfig& config);

  const std::string bucket_;
  const Strings environment_ = AwsEnvironment();
  HttpClient http_;
  CredentialChain credentials_{http_};
  absl::Mutex mu_;
  std::string bucket_region_ ABSL_GUARDED_BY(mu_);  // Set once the server has corrected the region.
};

}  // namespace cairn::kv::recovery::s3
