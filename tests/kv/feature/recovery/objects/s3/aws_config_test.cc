#include "kv/feature/recovery/objects/s3/aws_config.h"

#include <gmock/gmock.h>

namespace cairn::kv::recovery::s3 {
namespace {

TEST(AwsFiles, AreReadAsPeopleWriteThem) {
  auto sections = ParseAwsFile(
                      "\ufeff; comment\r\n[ profile  \"a b\" ] # comment\r\n"
                      "  REGION: eu-west-1 ; comment\r\n  key=\"a#b;c=\"\r\n"
                      "  s3 =\n      region = nested\n  output = json\n    continued\n"
                      "[other]\n[profile a b]\nlater\t=\t1")
                      .value();
  EXPECT_EQ(sections["profile a b"], (Strings{{"region", "eu-west-1"},
                                              {"key", "a#b;c="},
                                              {"s3", ""},
                                              {"s3.region", "nested"},
                                              {"output", "json"},
                                              {"later", "1"}}));
}

TEST(AwsFiles, ErrorsHaveTheLineButNotItsText) {
  for (const char* text : {"[default]\nsecret", "\nkey = secret", "\n[default"})
    EXPECT_EQ(ParseAwsFile(text).status().message(),
              "line 2 is neither a [profile] nor a `name = value` below one");
}

// These functions only compute text. Nothing here connects.

std::string UrlOf(const std::string& bucket, const Strings& environment, const Strings& profile = {}) {
  const AwsConfig config{.environment = environment, .profile = profile};
  return BucketUrl(config, bucket, ConfiguredRegion(config)).value_or("rejected");
}

TEST(AwsEndpoints, StsInGovCloudHasNoSeparateFipsHost) {
  const AwsConfig config{.environment = {{"AWS_USE_FIPS_ENDPOINT", "true"}}, .profile = {}};
  EXPECT_EQ(*ServiceUrl(config, "sts", "us-gov-west-1"), "https://sts.us-gov-west-1.amazonaws.com");
  EXPECT_EQ(*ServiceUrl(config, "s3", "us-gov-west-1"), "https://s3-fips.us-gov-west-1.amazonaws.com");
  EXPECT_EQ(*ServiceUrl(config, "sts", "us-east-1"), "https://sts-fips.us-east-1.amazonaws.com");
}

TEST(AwsEndpoints, FollowTheRegionAndTheBucketName) {
  EXPECT_EQ(UrlOf("b", {}), "https://b.s3.us-east-1.amazonaws.com");
  EXPECT_EQ(UrlOf("b.c", {}, {{"region", "cn-north-1"}}), "https://s3.cn-north-1.amazonaws.com.cn/b.c");
  EXPECT_EQ(UrlOf("b", {{"AWS_DEFAULT_REGION", "r"}, {"AWS_USE_FIPS_ENDPOINT", "True"}},
                  {{"region", "x"}, {"use_dualstack_endpoint", "true"}}),
            "https://b.s3-fips.dualstack.r.amazonaws.com");
  EXPECT_EQ(UrlOf("b", {{"AWS_REGION", "US East (Ohio)"}}), "rejected");
}

TEST(AwsEndpoints, PreferVariablesAndTheServicesOwnOverride) {
  const Strings profile = {{"s3.endpoint_url", "c:9000"}, {"endpoint_url", "d"}};
  EXPECT_EQ(UrlOf("b", {{"AWS_ENDPOINT_URL_S3", "http://a/"}, {"AWS_ENDPOINT_URL", "x"}}, profile),
            "http://a/b");
  EXPECT_EQ(UrlOf("b", {{"AWS_ENDPOINT_URL", "x/s3"}}, profile), "https://x/s3/b");
  EXPECT_EQ(UrlOf("b", {}, profile), "https://c:9000/b");
  for (const char* url : {"ftp://h", "http://", "http://user:secret@h"})
    EXPECT_EQ(UrlOf("b", {{"AWS_ENDPOINT_URL", url}}), "rejected");
}

TEST(AwsEndpoints, ContainerCredentialsUsePlainHttpOnlyLocally) {
  const auto accepts = [](const char* url) {
    return ContainerCredentialsUrl({.environment = {{"AWS_CONTAINER_CREDENTIALS_FULL_URI", url}}}).ok();
  };
  for (const char* url : {"http://127.0.0.1:80/c", "http://[::1]/c", "http://localhost", "https://h.invalid"})
    EXPECT_TRUE(accepts(url)) << url;
  for (const char* url : {"http://h.invalid", "http://127.h.invalid", "http://localhost:1@h.invalid"})
    EXPECT_FALSE(accepts(url)) << url;
}

}  // namespace

TEST(InstanceMetadata, HasNoDefaultAddress) {
  EXPECT_EQ(InstanceMetadataUrl({.environment = {}}).value_or("error"), "");
  EXPECT_EQ(InstanceMetadataUrl({.environment = {{"AWS_EC2_METADATA_DISABLED", "false"}}}).value_or("error"),
            "");
  EXPECT_FALSE(InstanceMetadataUrl({.environment = {{"AWS_EC2_METADATA_SERVICE_ENDPOINT", "true"}}}).ok());
}

}  // namespace cairn::kv::recovery::s3
