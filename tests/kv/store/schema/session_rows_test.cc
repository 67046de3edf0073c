#include "kv/store/schema/session_rows.h"

#include <gtest/gtest.h>

#include <string>

#include "tests/kv/store/shorthand.h"

namespace cairn::kv::test {
namespace {

TEST(SessionRows, ComeBackAsTheyWereWritten) {
  for (const SessionId id : {SessionId{1}, SessionId{256}, SessionId{-1}}) {
    const Session session{.ttl_seconds = 60, .deadline = ClusterTime{1'000'000}};
    const auto read = schema::DecodeSession(schema::SessionRow(id), schema::EncodeSession(session));
    ASSERT_TRUE(read.ok()) << read.status();
    EXPECT_EQ(read->id, id);
    EXPECT_EQ(read->session.ttl_seconds, 60);
    EXPECT_EQ(read->session.deadline, session.deadline);
    EXPECT_TRUE(Within(schema::SessionRows(), schema::SessionRow(id)));

    const std::string row = schema::AnswersRow(id, 0x102030405060708);
    const auto place = schema::DecodeAnswersRow(row);
    ASSERT_TRUE(place.ok()) << place.status();
    EXPECT_EQ(place->session, id);
    EXPECT_EQ(place->number, 0x102030405060708U);
    EXPECT_TRUE(Within(schema::AnswersRows(), row));
    EXPECT_FALSE(Within(schema::SessionRows(), row));
  }
}

TEST(SessionRows, OneHoldsSeveralAnswers) {
  const std::string one = schema::EncodeAnswer({.answered = 7, .revision = Revision{300}});
  const std::string other = schema::EncodeAnswer({.revision = Revision{301}});
  std::string row;
  schema::AppendAnswer(row, 8, one);
  schema::AppendAnswer(row, 10, other);
  const auto answers = schema::DecodeAnswers(row);
  ASSERT_TRUE(answers.ok()) << answers.status();
  ASSERT_EQ(answers->size(), 2U);
  EXPECT_EQ(answers->at(0).sequence, 8U);
  EXPECT_EQ(answers->at(0).answer, one);
  EXPECT_EQ(answers->at(1).sequence, 10U);
  EXPECT_EQ(answers->at(1).answer, other);
  EXPECT_FALSE(schema::IsOneAnswer(row));
  EXPECT_TRUE(schema::IsOneAnswer(one));
  EXPECT_TRUE(schema::IsOneAnswer(other));
}

TEST(SessionRows, AnAnswerIsTheStatusTheRevisionAndTheBody) {
  const schema::RememberedAnswer answer{.answered = 9,
                                        .revision = Revision{70},
                                        .status = absl::NotFoundError("etcdserver: none"),
                                        .body = std::string("a\0b", 3)};
  const auto read = schema::DecodeAnswer(schema::EncodeAnswer(answer));
  ASSERT_TRUE(read.ok()) << read.status();
  EXPECT_EQ(read->answered, 9U);
  EXPECT_EQ(read->revision, Revision{70});
  EXPECT_EQ(read->status, answer.status);
  EXPECT_EQ(read->body, answer.body);
  EXPECT_LT(schema::EncodeAnswer({.answered = 1'000'000, .revision = Revision{1'000'000}}).size(), 16U)
      << "that of an ordinary put needs no memory of its own";
}

TEST(SessionRows, DamageIsFound) {
  const std::string row = schema::SessionRow(SessionId{7});
  const std::string value = schema::EncodeSession({.ttl_seconds = 60, .deadline = ClusterTime{1}});
  EXPECT_TRUE(absl::IsDataLoss(schema::DecodeSession(row.substr(1), value).status()));
  EXPECT_TRUE(absl::IsDataLoss(schema::DecodeSession(row, value.substr(1)).status()));
  EXPECT_TRUE(absl::IsDataLoss(schema::DecodeSession(row, {}).status()));
  EXPECT_TRUE(absl::IsDataLoss(schema::DecodeAnswersRow(row).status()));
  EXPECT_TRUE(absl::IsDataLoss(schema::DecodeAnswers({}).status()));
  EXPECT_TRUE(absl::IsDataLoss(schema::DecodeAnswers(value).status()));
  EXPECT_TRUE(absl::IsDataLoss(schema::DecodeAnswer({}).status()));
  EXPECT_TRUE(absl::IsDataLoss(schema::DecodeAnswer("\x10").status()));
}

}  // namespace
}  // namespace cairn::kv::test
