#pragma once

#include <optional>
#include <set>

#include "kv/feature/recovery/objects/object_store.h"
#include "kv/feature/recovery/objects/s3/aws_signature.h"
#include "kv/feature/recovery/objects/s3/http_client.h"

// The documents of S3, STS and the container agents. Pure functions.

namespace cairn::kv::recovery::s3 {

struct AwsError {
  // Unavailable if a retry may pass. Removes `token` from the message, in case the server repeats it.
  [[nodiscard]] absl::Status ToStatus(const std::string& token) const;

  long status = 0;
  std::string code = {};
  std::string message = {};
  std::string region = {};  // Of the bucket, if the server names it.
};

// Unless `root` is empty, success is a complete document with that root: S3 can fail after it has sent 200.
std::optional<AwsError> ErrorIn(const HttpClientResponse& response, std::string_view root);

struct UnfinishedUpload {
  std::string key;
  std::string id;
  absl::Time started;  // InfiniteFuture() if the server does not say.
};

// A page of ListObjectsV2 or ListMultipartUploads, with full keys.
struct Listing {
  std::vector<ObjectInfo> objects;
  std::vector<std::string> folders;
  std::vector<UnfinishedUpload> uploads;
  Strings next;  // The query parameters for the next page; empty on the last.
};

absl::StatusOr<Listing> ParseListing(std::string_view xml);
absl::StatusOr<std::string> ParseUploadId(std::string_view xml);
std::set<std::string> ParseDeletedKeys(std::string_view xml);
absl::StatusOr<ObjectRange> ParseRange(HttpClientResponse response, std::uint64_t offset);
absl::StatusOr<AwsCredentials> ParseWebIdentityCredentials(std::string_view xml);
absl::StatusOr<AwsCredentials> ParseContainerCredentials(std::string_view json);

std::string CompleteUploadDocument(const std::vector<std::string>& etags);
std::string DeleteDocument(const std::vector<std::string>& keys);

}  // namespace cairn::kv::recovery::s3
