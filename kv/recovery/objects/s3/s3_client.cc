#include "kv/recovery/objects/s3/s3_client.h"

#include <absl/strings/numbers.h>
#include <absl/time/clock.h>
#include <fmt/format.h>

#include <algorithm>
#include <random>

#include "kv/recovery/objects/s3/aws_endpoint.h"
#include "kv/recovery/objects/s3/aws_responses.h"

namespace cairn::kv::recovery::s3 {
namespace {

constexpr const char* kEncryptionHeader = "x-amz-server-side-encryption";

void AddBodyHeaders(Request& request) {
  // libcurl's default type is that of a form.
  if (request.method == "PUT" || request.method == "POST")
    request.headers.emplace("content-type", "application/octet-stream");
  if (request.method != "PUT" && !request.query.contains("delete")) return;
  // DeleteObjects requires it, and so does a bucket with Object Lock.
  if (const std::string md5 = ContentMd5(request.body); !md5.empty()) request.headers["content-md5"] = md5;
}

absl::Status AddEncryptionHeaders(const AwsConfig& config, Strings& headers) {
  const std::string key = config.Setting("sse_kms_key_id");
  std::string method = config.Setting("server_side_encryption");
  if (method.empty() && !key.empty()) method = "aws:kms";
  if (method.empty()) return absl::OkStatus();
  if (method != "aws:kms" && method != "aws:kms:dsse" && (method != "AES256" || !key.empty())) {
    return absl::InvalidArgumentError(
        "AWS_SERVER_SIDE_ENCRYPTION or server_side_encryption must be aws:kms, aws:kms:dsse or, without a "
        "KMS key ID, AES256");
  }
  headers[kEncryptionHeader] = method;
  if (!key.empty()) headers["x-amz-server-side-encryption-aws-kms-key-id"] = key;
  return absl::OkStatus();
}

absl::StatusOr<int> MaxAttempts(const AwsConfig& config) {
  const std::string text = config.Setting("max_attempts");
  int attempts = 5;
  if (text.empty() || (absl::SimpleAtoi(text, &attempts) && attempts > 0)) return attempts;
  return absl::InvalidArgumentError("AWS_MAX_ATTEMPTS or max_attempts must be a number above 0");
}

absl::Duration Backoff(int attempt) {
  std::random_device random;
  return std::min(absl::Milliseconds(100 << std::min(attempt, 8)), absl::Seconds(20)) *
         std::uniform_real_distribution()(random);
}

}  // namespace

absl::StatusOr<HttpClientResponse> S3Client::Send(Request request) {
  AddBodyHeaders(request);
  absl::StatusOr<HttpClientResponse> response = SendWithRetries(request);
  if (response.ok()) return response;
  const std::string url = fmt::format("s3://{}/{}{}", bucket_, request.key, ValueOf(request.query, "prefix"));
  if (absl::IsNotFound(response.status())) return absl::NotFoundError(url + " is missing");
  const char* on_bucket = request.query.contains("delete") ? "delete in" : "list";
  return Annotate(response.status(),
                  fmt::format("cannot {} {}", request.key.empty() ? on_bucket : request.method, url));
}

absl::StatusOr<HttpClientResponse> S3Client::SendWithRetries(const Request& request) {
  for (int attempt = 1;; ++attempt) {
    CAIRN_ASSIGN_OR_RETURN(const AwsConfig config, AwsConfig::Load(environment_));
    CAIRN_ASSIGN_OR_RETURN(const int attempts, MaxAttempts(config));
    const std::string region = Region(config);
    // One stalled connection should not delay the archive for long. Completing an upload may be slow.
    const bool short_timeout =
        attempt == 1 && attempts > 1 && request.method != "POST" && request.body.size() <= 2 << 20;
    absl::StatusOr<HttpClientResponse> response = Attempt(request, config, region, short_timeout);
    if (!response.ok() && Region(config) != region)
      response = Attempt(request, config, Region(config), short_timeout);
    // A timeout is slow to repeat, and delays the report of an outage.
    const bool transient = absl::IsUnavailable(response.status()) ||
                           (absl::IsDeadlineExceeded(response.status()) && attempt == 1);
    if (!transient || attempt >= attempts || !http_.Sleep(Backoff(attempt))) return response;
  }
}

absl::StatusOr<HttpClientResponse> S3Client::Attempt(const Request& request, const AwsConfig& config,
                                                     const std::string& region, bool short_timeout) {
  CAIRN_ASSIGN_OR_RETURN(const std::string bucket_url, BucketUrl(config, bucket_, region));
  CAIRN_ASSIGN_OR_RETURN(const AwsCredentials credentials, credentials_.Get(config));
  HttpClientRequest http{.method = request.method,
                         .url = bucket_url + "/" + UriEncode(request.key, /*keep_slashes=*/true),
                         .headers = request.headers,
                         .body = request.body,
                         .ca_file = config.Path(config.Setting("ca_bundle")),
                         .short_timeout = short_timeout};
  if (!request.query.empty()) http.url += "?" + CanonicalQuery(request.query);
  if (request.creates_object) CAIRN_RETURN_IF_ERROR(AddEncryptionHeaders(config, http.headers));
  SignRequest(http, credentials, region, absl::Now());
  CAIRN_ASSIGN_OR_RETURN(HttpClientResponse response, http_.Send(http));
  std::optional<AwsError> error = ErrorIn(response, request.root);
  if (!error && request.method == "PUT" && !response.headers.contains("etag"))
    return absl::UnavailableError("the response has no ETag; is this the right endpoint?");
  if (!error) return response;
  if (error->status == 400 || error->status == 403) credentials_.Invalidate();
  if (error->status <= 400 && !error->region.empty() && BucketUrl(config, bucket_, error->region).ok()) {
    const absl::MutexLock lock(&mu_);
    bucket_region_ = error->region;
  }
  if (error->code == "AccessDenied" && request.creates_object && !http.headers.contains(kEncryptionHeader))
    error->message += " (if the bucket's policy demands encryption, set AWS_SERVER_SIDE_ENCRYPTION)";
  return error->ToStatus(credentials.token);
}

std::string S3Client::Region(const AwsConfig& config) {
  const absl::MutexLock lock(&mu_);
  return bucket_region_.empty() ? ConfiguredRegion(config) : bucket_region_;
}

}  // namespace cairn::kv::recovery::s3
