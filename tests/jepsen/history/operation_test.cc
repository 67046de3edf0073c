#include "jepsen/history/operation.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

using ::testing::HasSubstr;

TEST(Operation, RoundTrips) {
  const Operation put{.process = 3,
                      .f = "put",
                      .start = 100,
                      .end = 250,
                      .outcome = CallOutcome::kOk,
                      .node = 2,
                      .revision = 17,
                      .fields = {{"key", "k1"}, {"value", "a \"quoted\" one"}}};
  const absl::StatusOr<Operation> read = ParseOperation(ToJson(put));
  ASSERT_TRUE(read.ok()) << read.status();
  EXPECT_EQ(ToJson(*read), ToJson(put));
  EXPECT_EQ(read->process, 3U);
  EXPECT_EQ(read->end, 250);
  EXPECT_EQ(read->revision, 17);
  EXPECT_EQ(read->fields, put.fields);
}

TEST(Operation, AnIncompleteOperationHasNoEndAndAnUnknownOutcome) {
  const absl::StatusOr<Operation> read =
      ParseOperation(R"({"process":0,"f":"get","start":5,"end":null,"outcome":"unknown","key":"a"})");
  ASSERT_TRUE(read.ok()) << read.status();
  EXPECT_FALSE(read->end.has_value());
  EXPECT_EQ(read->outcome, CallOutcome::kUnknown);
  EXPECT_EQ(read->error, "");
}

TEST(Operation, ErrorsNameTheField) {
  const auto rejection = [](std::string_view line) {
    return std::string(MessageOf(ParseOperation(line).status()));
  };
  EXPECT_THAT(rejection(R"({"process":1,"f":"get","start":5,"end")"), HasSubstr("expected a JSON object"));
  EXPECT_THAT(rejection(R"({"f":"get","start":5,"end":6,"outcome":"ok"})"),
              HasSubstr("\"process\" is missing"));
  EXPECT_THAT(rejection(R"({"process":-1,"f":"get","start":5,"end":6,"outcome":"ok"})"),
              HasSubstr("\"process\" is -1"));
  EXPECT_THAT(rejection(R"({"process":1,"f":"get","start":5,"end":4,"outcome":"ok"})"),
              HasSubstr("before it starts"));
  EXPECT_THAT(rejection(R"({"process":1,"f":"get","start":5,"end":6,"outcome":"yes"})"),
              HasSubstr("\"outcome\""));
  EXPECT_THAT(rejection(R"({"process":1,"f":"get","start":5,"outcome":"ok"})"), HasSubstr("has no end"));
}

TEST(Header, ListsKnownBugs) {
  const absl::StatusOr<Header> header =
      ParseHeader(ToJson(Header{.workload = "watch", .known_bugs = {"forgets"}}));
  ASSERT_TRUE(header.ok()) << header.status();
  EXPECT_EQ(header->known_bugs, std::vector<std::string>{"forgets"});
  EXPECT_THAT(std::string(MessageOf(ParseHeader(R"({"cairn_history":1,"known_mistakes":[7]})").status())),
              HasSubstr("known_mistakes"));
}

TEST(Header, RejectsANewerFormat) {
  const absl::StatusOr<Header> header =
      ParseHeader(ToJson(Header{.workload = "register", .nodes = 3, .seed = 7}));
  ASSERT_TRUE(header.ok()) << header.status();
  EXPECT_EQ(header->workload, "register");
  EXPECT_EQ(header->seed, 7U);
  EXPECT_THAT(std::string(MessageOf(ParseHeader(R"({"cairn_history":2})").status())), HasSubstr("format 2"));
}

}  // namespace
}  // namespace cairn::jepsen
