#include "kv/config/object_url.h"

#include <absl/strings/ascii.h>
#include <absl/strings/escaping.h>
#include <absl/strings/str_split.h>

#include <vector>

#include "kv/config/settings_text.h"
#include "raft/base/url.h"

namespace cairn::kv {
namespace {

absl::StatusOr<ObjectUrl> ParseFileUrl(std::string_view rest) {
  if (rest.starts_with("localhost/")) rest.remove_prefix(rest.find('/'));
  if (!rest.starts_with('/'))
    return absl::InvalidArgumentError("a file URL has three slashes, as in file:///mnt/backup");
  ObjectUrl url;
  while (!rest.empty()) {
    const bool escape =
        rest.size() >= 3 && rest[0] == '%' && absl::ascii_isxdigit(rest[1]) && absl::ascii_isxdigit(rest[2]);
    url.path += escape ? absl::HexStringToBytes({&rest[1], 2})[0] : rest[0];
    rest.remove_prefix(escape ? 3 : 1);
  }
  if (HasControlCharacter(url.path)) return absl::InvalidArgumentError("the URL has a control character");
  return url;
}

absl::StatusOr<ObjectUrl> ParseBucketUrl(std::string_view rest) {
  ObjectUrl url{.bucket = std::string(rest.substr(0, rest.find('/'))), .path = ""};
  if (!IsObjectName(url.bucket) || !IsAlphanumericOr(url.bucket, ".-_") ||
      rest.find('?') != std::string_view::npos) {
    return absl::InvalidArgumentError(
        "an S3 URL is s3://BUCKET/PREFIX; the server, region and credentials come from AWS_ENDPOINT_URL and "
        "the other AWS_* variables");
  }
  const std::vector<std::string> parts =
      absl::StrSplit(std::string(rest.substr(url.bucket.size())), '/', absl::SkipEmpty());
  for (const std::string& part : parts) {
    if (part == "." || part == "..")
      return absl::InvalidArgumentError("an S3 prefix cannot have . or .. as a part");
    url.path += part + "/";
  }
  return url;
}

}  // namespace

absl::StatusOr<ObjectUrl> ParseObjectUrl(std::string_view text) {
  text = TrimQuotes(text);
  if (HasControlCharacter(text)) return absl::InvalidArgumentError("the URL has a control character");
  if (const std::optional<UrlParts> parts = SplitUrl(text)) {
    const std::string scheme = absl::AsciiStrToLower(std::string(parts->scheme));
    if (scheme == "s3") return ParseBucketUrl(parts->rest);
    if (scheme == "file") return ParseFileUrl(parts->rest);
  } else if (text.starts_with("file:")) {
    return ParseFileUrl(text.substr(5));
  } else if (!text.empty() && text.find(':') >= text.find('/') && !text.starts_with("s3//")) {
    // A mistyped URL must not become a local directory.
    return ObjectUrl{.bucket = "", .path = std::string(text)};
  }
  return absl::InvalidArgumentError(
      "the destination must be s3://BUCKET/PREFIX, file:///PATH or a path; for an S3-compatible server, also "
      "set AWS_ENDPOINT_URL");
}

bool IsObjectName(std::string_view name) {
  const std::string path = "/" + std::string(name) + "/";
  return path.find("//") == std::string::npos && path.find("/.") == std::string::npos &&
         !HasControlCharacter(name);
}

}  // namespace cairn::kv
