// What kv/feature/recovery/objects reads: its settings, the responses of AWS's services, and encrypted
// objects.

#include "kv/config/settings_text.h"
#include "kv/config/urls.h"
#include "kv/feature/recovery/objects/encrypted_store.h"
#include "kv/feature/recovery/objects/s3/aws_config.h"
#include "kv/feature/recovery/objects/s3/aws_responses.h"
#include "raft/base/assert.h"
#include "tests/fuzz/target.h"
#include "tests/kv/feature/recovery/objects/memory_objects.h"

namespace cairn::fuzz {
namespace {

bool RunObjectSettings(std::string_view bytes) {
  const auto url = kv::ParseObjectUrl(bytes);
  if (url.ok())
    CAIRN_ASSERT(!kv::HasControlCharacter(url->bucket + url->path), "accepted a control character");
  const bool is_key = kv::recovery::ParseObjectKey(bytes).ok();
  auto sections = kv::recovery::s3::ParseAwsFile(bytes);
  if (!sections.ok()) return url.ok() || is_key;
  const kv::recovery::s3::AwsConfig config{.environment = {}, .profile = (*sections)["default"]};
  const auto endpoint = kv::recovery::s3::BucketUrl(config, "b", kv::recovery::s3::ConfiguredRegion(config));
  if (endpoint.ok())
    CAIRN_ASSERT(endpoint->find_first_of("@?# ") == std::string::npos, "accepted {}", *endpoint);
  return true;
}

std::vector<std::string> ObjectSettingsSeeds() {
  return {"s3://bucket/a//b/", "file://localhost/mnt/a%20b", "# key\n" + std::string(64, 'a') + "\r\n",
          std::string(43, 'Z') + "=\n",
          "[default]\nregion = cn-north-1 # c\ns3 =\n  addressing_style = "
          "virtual\nendpoint_url=http://h:1/\n[profile \"a b\"]\n"};
}

bool RunAwsResponses(std::string_view bytes) {
  const kv::recovery::s3::HttpClientResponse response{.status = 200, .body = std::string(bytes)};
  if (const auto error = kv::recovery::s3::ErrorIn(response, "ListBucketResult")) {
    const absl::Status status = error->ToStatus("t");
    CAIRN_ASSERT(!status.ok() && !kv::HasControlCharacter(MessageOf(status)), "the error is not printable");
  }
  const auto range = kv::recovery::s3::ParseRange(
      {.status = 206, .headers = {{"content-range", response.body}}, .body = "ab"}, 3);
  if (range.ok()) CAIRN_ASSERT(range->object_bytes >= 5, "the range is outside of the object");
  return range.ok() || !kv::recovery::s3::ParseDeletedKeys(bytes).empty() ||
         kv::recovery::s3::ParseUploadId(bytes).ok() ||
         kv::recovery::s3::ParseWebIdentityCredentials(bytes).ok() ||
         kv::recovery::s3::ParseContainerCredentials(bytes).ok() ||
         kv::recovery::s3::ParseListing(bytes).ok();
}

std::vector<std::string> AwsResponsesSeeds() {
  return {"bytes 3-4/100",
          "<DeleteResult><Deleted><Key>k</Key></Deleted></DeleteResult>",
          "<Error><Code>SlowDown</Code><Message>a message that is long enough to be "
          "mutated</Message><Region>r</Region></Error>",
          "<ListBucketResult><IsTruncated>true</IsTruncated><NextContinuationToken>t</"
          "NextContinuationToken><Contents><Key>a&amp;b</Key><Size>1</Size></"
          "Contents><CommonPrefixes><Prefix>p/</Prefix></CommonPrefixes></ListBucketResult>",
          "<R><Upload><Key>k</Key><UploadId>i</UploadId><Initiated>2026-01-01T00:00:00.000Z</Initiated></"
          "Upload></R>",
          "<R><AssumeRoleWithWebIdentityResult><Credentials><AccessKeyId>a</AccessKeyId><SecretAccessKey>s</"
          "SecretAccessKey></Credentials></AssumeRoleWithWebIdentityResult></R>",
          R"({"AccessKeyId":"a","SecretAccessKey":"s","Token":"t","Expiration":"2026-01-01T00:00:00Z"})"};
}

// Encrypts the input, and replaces as many final bytes as precede its first '|' with those.
bool RunEncryptedObject(std::string_view bytes) {
  auto owned = std::make_unique<kv::recovery::MemoryObjects>();
  kv::recovery::MemoryObjects& raw = *owned;
  const auto store =
      kv::recovery::WithEncryption(std::move(owned), *kv::recovery::ParseObjectKey(std::string(64, '1')));
  const auto write = [](kv::recovery::ObjectStore& to, std::string_view content) {
    const absl::Status status = to.Put("o", content);
    CAIRN_ASSERT(status.ok(), "{}", MessageOf(status));
  };
  write(raw, bytes);
  CAIRN_ASSERT(!store->Get("o", bytes.size()).ok(), "accepted a forged object");
  write(*store, bytes);
  const std::string intact = raw.Contents()["o"];
  const std::string tail(bytes.substr(0, bytes.find('|')));
  const std::string edited = intact.substr(0, intact.size() - tail.size()) + tail;
  write(raw, edited);
  const auto read = store->Get("o", bytes.size());
  CAIRN_ASSERT(edited == intact ? read.ok() && *read == bytes : !read.ok(), "misread an object");
  return read.ok();
}

std::vector<std::string> EncryptedObjectSeeds() {
  return {"|", "|some text", "|" + std::string(200, 'x'), "CAIRNXC1" + std::string(60, 'i')};
}

}  // namespace

extern const Target kObjectSettings = {"object_settings", RunObjectSettings, ObjectSettingsSeeds};
extern const Target kAwsResponses = {"aws_responses", RunAwsResponses, AwsResponsesSeeds};
extern const Target kEncryptedObject = {"encrypted_object", RunEncryptedObject, EncryptedObjectSeeds};

}  // namespace cairn::fuzz
