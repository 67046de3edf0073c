#include "kv/feature/recovery/objects/s3/s3_store.h"

#include <absl/strings/numbers.h>
#include <absl/time/clock.h>
#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <random>
#include <set>
#include <utility>

#include "kv/feature/recovery/objects/s3/aws_config.h"
#include "kv/feature/recovery/objects/s3/aws_credentials.h"
#include "kv/feature/recovery/objects/s3/aws_responses.h"
#include "kv/feature/recovery/objects/s3/http_client.h"

namespace cairn::kv::recovery::s3 {
namespace {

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
  // As Send(), for the request that makes an object visible. Fails for an existing object if the bucket's
  // policy demands `If-None-Match: *`.
  absl::StatusOr<HttpClientResponse> SendCommit(const Request& request);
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
  std::atomic<bool> commits_conditionally_ = false;
  absl::Mutex mu_;
  std::string bucket_region_ ABSL_GUARDED_BY(mu_);  // Set once the server has corrected the region.
};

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

// The header forbids replacing an object, and some servers reject it, so it is sent only where it is needed.
// A denial does not say which condition of a policy failed; trying the other form does.
absl::StatusOr<HttpClientResponse> S3Client::SendCommit(const Request& request) {
  const auto send = [&](bool conditionally) {
    Request copy = request;
    if (conditionally) copy.headers["if-none-match"] = "*";
    return Send(std::move(copy));
  };
  // An existing object and an unsupported header are both Unknown.
  const auto is_rejected = [](const absl::Status& status, bool conditionally) {
    return absl::IsPermissionDenied(status) || (conditionally && absl::IsUnknown(status));
  };
  const bool usual = commits_conditionally_;
  absl::StatusOr<HttpClientResponse> first = send(usual);
  if (!is_rejected(first.status(), usual)) return first;
  absl::StatusOr<HttpClientResponse> second = send(!usual);
  if (is_rejected(second.status(), !usual)) return first;
  if (second.ok()) commits_conditionally_ = !usual;
  return second;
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

constexpr std::uint64_t kPartBytes = 8 << 20;
constexpr std::uint64_t kMostParts = 10'000;
constexpr std::size_t kMostKeysPerDelete = 1000;
constexpr std::size_t kBucketReadAhead = 32;

absl::Status AbortUpload(S3Client& client, const std::string& key, const std::string& id) {
  const absl::Status status =
      client.Send({.method = "DELETE", .key = key, .query = {{"uploadId", id}}}).status();
  return absl::IsAborted(status) ? absl::OkStatus() : status;
}

// Holds one part in memory. An object that fits in it takes a single request.
class Upload final : public ObjectWriter {
 public:
  // Some servers require parts of one size, so it allows for twice the estimate from the start.
  Upload(S3Client& client, std::string key, std::uint64_t expected_bytes)
      : client_(client),
        key_(std::move(key)),
        part_bytes_(std::max(kPartBytes, expected_bytes / (kMostParts / 2))) {}

  ~Upload() override {
    if (!id_.empty())
      AbortUpload(client_, key_, id_).IgnoreError();  // DiscardUnfinished() removes what stays.
  }

  absl::Status Append(std::string_view bytes) override {
    while (!bytes.empty()) {
      if (part_.size() == part_bytes_) CAIRN_RETURN_IF_ERROR(SendPart());
      const std::string_view piece = bytes.substr(0, part_bytes_ - part_.size());
      part_ += piece;
      bytes.remove_prefix(piece.size());
    }
    return absl::OkStatus();
  }

  absl::Status Commit() override {
    if (id_.empty())
      return client_.SendCommit({.method = "PUT", .key = key_, .body = part_, .creates_object = true})
          .status();
    CAIRN_RETURN_IF_ERROR(SendPart());
    const std::string document = CompleteUploadDocument(etags_);
    const auto response = client_.SendCommit({.method = "POST",
                                              .key = key_,
                                              .query = {{"uploadId", id_}},
                                              .headers = {{"content-type", "application/xml"}},
                                              .body = document,
                                              .root = "CompleteMultipartUploadResult"});
    if (response.ok()) id_.clear();
    return response.status();
  }

 private:
  absl::Status SendPart() {
    if (id_.empty()) {
      const Request start{.method = "POST",
                          .key = key_,
                          .query = {{"uploads", ""}},
                          .root = "InitiateMultipartUploadResult",
                          .creates_object = true};
      CAIRN_ASSIGN_OR_RETURN(const HttpClientResponse started, client_.Send(start));
      CAIRN_ASSIGN_OR_RETURN(id_, ParseUploadId(started.body));
    }
    const Request request{.method = "PUT",
                          .key = key_,
                          .query = {{"partNumber", std::to_string(etags_.size() + 1)}, {"uploadId", id_}},
                          .body = part_};
    CAIRN_ASSIGN_OR_RETURN(const HttpClientResponse response, client_.Send(request));
    etags_.push_back(ValueOf(response.headers, "etag"));
    part_.clear();
    return absl::OkStatus();
  }

  S3Client& client_;
  const std::string key_;
  const std::uint64_t part_bytes_;
  std::string id_;  // Set while a multipart upload is open.
  std::string part_;
  std::vector<std::string> etags_;
};

// The pages of one listing. Any of them may be empty.
class Pages {
 public:
  Pages(S3Client& client, Strings query, std::string_view root)
      : client_(client), request_{.query = std::move(query), .root = root} {}

  [[nodiscard]] bool more() const { return more_; }

  absl::StatusOr<Listing> Next() {
    if (!sent_.insert(request_.query).second || sent_.size() > 10'000)
      return absl::UnknownError("the server's listing does not end");
    CAIRN_ASSIGN_OR_RETURN(const HttpClientResponse response, client_.Send(request_));
    CAIRN_ASSIGN_OR_RETURN(Listing listing, ParseListing(response.body));
    more_ = !listing.next.empty();
    for (const auto& [name, value] : listing.next) request_.query[name] = value;
    return listing;
  }

 private:
  S3Client& client_;
  Request request_;
  std::set<Strings> sent_;
  bool more_ = true;
};

class BucketStore final : public ObjectStore {
 public:
  BucketStore(const ObjectUrl& url, absl::Duration timeout) : root_(url.path), client_(url.bucket, timeout) {}

  absl::StatusOr<std::unique_ptr<ObjectWriter>> Write(const std::string& name,
                                                      std::uint64_t expected_bytes) override {
    return std::make_unique<Upload>(client_, root_ + name, expected_bytes);
  }

  absl::StatusOr<std::unique_ptr<ObjectReader>> Read(const std::string& name) override {
    return ReadInRanges(name, [this, name](std::uint64_t offset) -> absl::StatusOr<ObjectRange> {
      auto response =
          client_.Send({.key = root_ + name,
                        .headers = {{"range", fmt::format("bytes={}-{}", offset, offset + kPartBytes - 1)}}});
      if (absl::IsOutOfRange(response.status())) return ObjectRange();  // An empty object has no range.
      return response.ok() ? ParseRange(*std::move(response), offset) : response.status();
    });
  }

  // Only the server's tokens continue a listing, because rclone lists by time and may repeat objects.
  absl::StatusOr<std::vector<ObjectInfo>> ListAll(const std::string& prefix) override {
    std::vector<ObjectInfo> all;
    for (Pages pages(client_, {{"list-type", "2"}, {"prefix", root_ + prefix}}, "ListBucketResult");
         pages.more();) {
      CAIRN_ASSIGN_OR_RETURN(Listing listing, pages.Next());
      for (ObjectInfo& each : listing.objects) {
        if (!each.name.starts_with(root_ + prefix)) continue;
        each.name.erase(0, root_.size());
        if (IsObjectName(each.name)) all.push_back(std::move(each));
      }
    }
    std::ranges::sort(all, {}, &ObjectInfo::name);
    all.erase(std::ranges::unique(all, {}, &ObjectInfo::name).begin(), all.end());
    return all;
  }

  absl::StatusOr<std::vector<std::string>> ListFolders(const std::string& folder) override {
    const std::string prefix = root_ + folder;
    std::set<std::string> names;
    for (Pages pages(client_, {{"delimiter", "/"}, {"list-type", "2"}, {"prefix", prefix}},
                     "ListBucketResult");
         pages.more();) {
      CAIRN_ASSIGN_OR_RETURN(const Listing listing, pages.Next());
      for (const std::string& each : listing.folders) {
        if (each.starts_with(prefix))
          names.insert(each.substr(prefix.size(), each.find('/', prefix.size()) - prefix.size()));
      }
    }
    std::erase_if(names, std::not_fn(IsObjectName));
    return std::vector(names.begin(), names.end());
  }

  absl::Status Delete(const std::string& name) override { return DeleteKey(root_ + name); }

  absl::Status DeleteAll(const std::vector<std::string>& names) override {
    std::vector<std::string> keys;
    for (const std::string& name : names) {
      keys.push_back(root_ + name);
      if (keys.size() < kMostKeysPerDelete && &name != &names.back()) continue;
      CAIRN_ASSIGN_OR_RETURN(const std::vector<std::string> left, DeleteBatch(std::exchange(keys, {})));
      // A single request is retried, and its error names the key.
      for (const std::string& key : left) CAIRN_RETURN_IF_ERROR(DeleteKey(key));
    }
    return absl::OkStatus();
  }

  absl::Status DiscardUnfinished(const std::string& folder, absl::Time before) override {
    for (Pages pages(client_, {{"prefix", root_ + folder}, {"uploads", ""}}, "ListMultipartUploadsResult");
         pages.more();) {
      const absl::StatusOr<Listing> listing = pages.Next();
      // rclone answers NoSuchUpload instead of an empty list.
      if (!listing.ok()) return absl::IsAborted(listing.status()) ? absl::OkStatus() : listing.status();
      for (const UnfinishedUpload& each : listing->uploads) {
        // Without an ID, the request could delete the object.
        if (each.started < before && each.key.starts_with(root_ + folder) && !each.id.empty())
          CAIRN_RETURN_IF_ERROR(AbortUpload(client_, each.key, each.id));
      }
    }
    return absl::OkStatus();
  }

  void Cancel() override { client_.Cancel(); }
  [[nodiscard]] std::size_t read_ahead() const override { return kBucketReadAhead; }

 private:
  absl::Status DeleteKey(const std::string& key) {
    const absl::Status status = client_.Send({.method = "DELETE", .key = key}).status();
    return absl::IsNotFound(status) ? absl::OkStatus() : status;
  }

  // Returns the keys that are left: all of them, if the server lacks DeleteObjects.
  absl::StatusOr<std::vector<std::string>> DeleteBatch(std::vector<std::string> keys) {
    if (keys.size() == 1) return keys;
    const std::string document = DeleteDocument(keys);
    const auto response = client_.Send({.method = "POST",
                                        .query = {{"delete", ""}},
                                        .headers = {{"content-type", "application/xml"}},
                                        .body = document,
                                        .root = "DeleteResult"});
    if (absl::IsDeadlineExceeded(response.status())) return response.status();
    if (!response.ok()) return keys;
    const std::set<std::string> deleted = ParseDeletedKeys(response->body);
    std::erase_if(keys, [&](const std::string& key) { return deleted.contains(key); });
    return keys;
  }

  const std::string root_;
  S3Client client_;
};

}  // namespace

std::unique_ptr<ObjectStore> MakeStore(const ObjectUrl& url, absl::Duration timeout) {
  return std::make_unique<BucketStore>(url, timeout);
}

}  // namespace cairn::kv::recovery::s3
