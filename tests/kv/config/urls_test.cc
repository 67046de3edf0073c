#include "kv/config/urls.h"

#include <gmock/gmock.h>

namespace cairn::kv {
namespace {

TEST(ObjectUrls, NameABucketOrADirectory) {
  for (const auto& [text, expected] : {std::pair("s3://b", "b|"),
                                       {"S3://b.c//p/q/\n", "b.c|p/q/"},
                                       {"file:///a%20b%", "|/a b%"},
                                       {"file://localhost/a", "|/a"},
                                       {"file:/a", "|/a"},
                                       {"/a:b%20", "|/a:b%20"},
                                       {"a", "|a"}}) {
    const ObjectUrl url = ParseObjectUrl(text).value();
    EXPECT_EQ(url.bucket + "|" + url.path, expected);
  }
}

TEST(ObjectUrls, RejectsMistakesWithoutRepeatingSecrets) {
  for (const char* text :
       {"", "s3://", "s3:/b", "s3:b", "s3//b", "host:/a", "file://mnt/a", "file:///%00", "s3://b/../c",
        "s3://id:hunter2@b", "s3://b/p?key=hunter2", "https://id:hunter2@h/b"}) {
    const absl::Status status = ParseObjectUrl(text).status();
    EXPECT_TRUE(absl::IsInvalidArgument(status)) << text;
    EXPECT_EQ(status.ToString().find("hunter2"), std::string::npos);
  }
}

}  // namespace
}  // namespace cairn::kv
