#include "kv/recovery/objects/s3/aws_config.h"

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

}  // namespace

}  // namespace cairn::kv::recovery::s3
