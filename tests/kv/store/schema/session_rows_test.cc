#include "kv/store/schema/session_rows.h"

#include <gtest/gtest.h>

#include <string>

#include "tests/kv/store/shorthand.h"

namespace cairn::kv::test {
namespace {

TEST(SessionRows, ComeBackAsTheyWereWritten) {
  for (const SessionId id : {SessionId{1}, SessionId{256}, SessionId{-1}}) {
    const SessionState session{.ttl_seconds = 60, .deadline = ClusterTime{1'000'000}};
    const auto read = schema::DecodeSession(schema::SessionRow(id), schema::EncodeSession(session));
    ASSERT_TRUE(read.ok()) << read.status();
    EXPECT_EQ(read->id, id);
    EXPECT_EQ(read->session.ttl_seconds, 60);
    EXPECT_EQ(read->session.deadline, session.deadline);
    EXPECT_TRUE(Within(schema::SessionRows(), schema::SessionRow(id)));

    const std::string row = schema::ResponsesRow(id, 0x102030405060708);
    const auto place = schema::DecodeResponsesRow(row);
    ASSERT_TRUE(place.ok()) << place.status();
    EXPECT_EQ(place->session, id);
    EXPECT_EQ(place->number, 0x102030405060708U);
    EXPECT_TRUE(Within(schema::ResponsesRows(), row));
    EXPECT_FALSE(Within(schema::SessionRows(), row));
  }
}

TEST(SessionRows, OneHoldsSeveralResponses) {
  const std::string one = schema::EncodeResponse({.acknowledged = 7, .revision = Revision{300}});
  const std::string other = schema::EncodeResponse({.revision = Revision{301}});
  std::string row;
  schema::AppendResponse(row, 8, one);
  schema::AppendResponse(row, 10, other);
  const auto responses = schema::DecodeResponses(row);
  ASSERT_TRUE(responses.ok()) << responses.status();
  ASSERT_EQ(responses->size(), 2U);
  EXPECT_EQ(responses->at(0).sequence, 8U);
  EXPECT_EQ(responses->at(0).response, one);
  EXPECT_EQ(responses->at(1).sequence, 10U);
  EXPECT_EQ(responses->at(1).response, other);
}

TEST(SessionRows, AResponseIsTheStatusTheRevisionAndTheBody) {
  const schema::CachedResponse response{.acknowledged = 9,
                                        .revision = Revision{70},
                                        .status = absl::NotFoundError("etcdserver: none"),
                                        .body = std::string("a\0b", 3)};
  const auto read = schema::DecodeResponse(schema::EncodeResponse(response));
  ASSERT_TRUE(read.ok()) << read.status();
  EXPECT_EQ(read->acknowledged, 9U);
  EXPECT_EQ(read->revision, Revision{70});
  EXPECT_EQ(read->status, response.status);
  EXPECT_EQ(read->body, response.body);
  EXPECT_LT(schema::EncodeResponse({.acknowledged = 1'000'000, .revision = Revision{1'000'000}}).size(), 16U)
      << "that of an ordinary put needs no memory of its own";
}

TEST(SessionRows, DamageIsFound) {
  const std::string row = schema::SessionRow(SessionId{7});
  const std::string value = schema::EncodeSession({.ttl_seconds = 60, .deadline = ClusterTime{1}});
  EXPECT_TRUE(absl::IsDataLoss(schema::DecodeSession(row.substr(1), value).status()));
  EXPECT_TRUE(absl::IsDataLoss(schema::DecodeSession(row, value.substr(1)).status()));
  EXPECT_TRUE(absl::IsDataLoss(schema::DecodeSession(row, {}).status()));
  EXPECT_TRUE(absl::IsDataLoss(schema::DecodeResponsesRow(row).status()));
  EXPECT_TRUE(absl::IsDataLoss(schema::DecodeResponses({}).status()));
  EXPECT_TRUE(absl::IsDataLoss(schema::DecodeResponses(value).status()));
  EXPECT_TRUE(absl::IsDataLoss(schema::DecodeResponse({}).status()));
  EXPECT_TRUE(absl::IsDataLoss(schema::DecodeResponse("\x10").status()));
}

}  // namespace
}  // namespace cairn::kv::test
