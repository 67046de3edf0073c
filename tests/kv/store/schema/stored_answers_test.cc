#include "kv/store/schema/stored_answers.h"

#include <gtest/gtest.h>

#include <array>
#include <memory>
#include <string>

#include "raft/base/rng.h"
#include "tests/kv/store/memory/memory_kv.h"

namespace cairn::kv::test {
namespace {

constexpr std::array kSessionIds = {SessionId{1}, SessionId{2}, SessionId{-3}, SessionId{1LL << 62}};

// What a start makes of a store that has the sessions of kSessionIds.
struct Loaded {
  Loaded(OrderedKv& kv, std::size_t journal_bytes) : answers(book, journal_bytes) {
    for (const SessionId id : kSessionIds) book.Add(id, {.ttl_seconds = 60, .deadline = {}});
    status = answers.Load(kv);
  }

  SessionBook book;
  StoredAnswers answers;
  absl::Status status;
};

class StoredAnswersTest : public testing::Test {
 protected:
  void Start(std::size_t journal_bytes) {
    now_ = std::make_unique<Loaded>(kv_, journal_bytes);
    ASSERT_TRUE(now_->status.ok()) << now_->status;
  }
  void Answer(SessionId id, std::uint64_t sequence, std::uint64_t answered) {
    revision_ = Next(revision_);
    const std::string answer = schema::EncodeAnswer({.answered = answered, .revision = revision_});
    now_->book.Forget(id, answered);
    now_->answers.Add(id, sequence, answer);
    now_->book.Remember(id, sequence, answer);
  }
  void AnswerAll(std::uint64_t sequence) {
    for (const SessionId id : kSessionIds) Answer(id, sequence, sequence - 1);
    Commit();
  }
  // In any order, with several under way, as long as the session would take it.
  void AnswerByChance(SessionId id, Rng& rng) {
    const Session& session = *now_->book.Find(id);
    const std::uint64_t answered = session.answered + (rng.Chance(1, 3) ? rng.Below(8) : 0);
    const std::uint64_t sequence = answered + 1 + rng.Below(12);
    if (!session.answers.contains(sequence)) Answer(id, sequence, answered);
  }
  void BeginAnew(SessionId id) {
    now_->answers.EndSession(id, *batch_);
    now_->book.Remove(id);
    now_->book.Add(id, {.ttl_seconds = 60, .deadline = {}});
  }
  void Commit() {
    now_->answers.PutInto(*batch_);
    ASSERT_TRUE(kv_.Write(*batch_).ok());
    batch_->Clear();
  }

  struct Extent {
    std::size_t rows = 0;
    std::size_t bytes = 0;
  };
  Extent ExtentOf(const CursorBounds& bounds) {
    Extent extent;
    const auto cursor = kv_.NewCursor(Family::kSession, bounds, nullptr);
    for (cursor->Seek(bounds.lower); cursor->Valid(); cursor->Next()) {
      ++extent.rows;
      extent.bytes += cursor->value().size();
    }
    return extent;
  }

  void ExpectTheStoreToLoadWhatIsRemembered() {
    const Loaded loaded(kv_, 0);
    ASSERT_TRUE(loaded.status.ok()) << loaded.status;
    for (const SessionId id : kSessionIds) {
      ASSERT_EQ(loaded.book.Find(id)->answered, now_->book.Find(id)->answered);
      ASSERT_EQ(loaded.book.Find(id)->answers, now_->book.Find(id)->answers);
    }
  }

  MemoryKv kv_;
  const std::unique_ptr<WriteBatch> batch_ = kv_.NewBatch();
  std::unique_ptr<Loaded> now_;
  Revision revision_ = kFirstRevision;
};

TEST_F(StoredAnswersTest, ABatchIsOneRowHoweverManySessionsItHas) {
  Start(1 << 20);
  for (std::uint64_t sequence = 1; sequence <= 10; ++sequence) AnswerAll(sequence);
  Commit();  // Without answers.
  EXPECT_EQ(ExtentOf(schema::JournalRows()).rows, 10U);
  EXPECT_EQ(ExtentOf(schema::AnswersRows()).rows, 0U);
}

TEST_F(StoredAnswersTest, OfAFullJournalStaysWhatIsRemembered) {
  Start(1000);
  std::uint64_t sequence = 0;
  do {
    AnswerAll(++sequence);
  } while (ExtentOf(schema::JournalRows()).rows > 0 && sequence < 1000);
  EXPECT_GT(sequence, 10U);
  EXPECT_EQ(ExtentOf(schema::AnswersRows()).rows, kSessionIds.size());
  EXPECT_LT(ExtentOf(schema::AnswersRows()).bytes, kSessionIds.size() * 16) << "one answer of each";
  AnswerAll(++sequence);
  EXPECT_EQ(ExtentOf(schema::JournalRows()).rows, 1U) << "it has room again";
}

TEST_F(StoredAnswersTest, ASessionThatBeginsAnewFindsNothingOfTheOldOne) {
  Start(1 << 20);
  AnswerAll(1);
  BeginAnew(kSessionIds[0]);
  Commit();
  ExpectTheStoreToLoadWhatIsRemembered();
}

TEST_F(StoredAnswersTest, AJournalThatLacksARowIsDamaged) {
  Start(1 << 20);
  for (std::uint64_t sequence = 1; sequence <= 3; ++sequence) AnswerAll(sequence);
  batch_->Delete(Family::kSession, schema::JournalRow(1));
  Commit();
  EXPECT_TRUE(absl::IsDataLoss(Loaded(kv_, 0).status));
}

TEST_F(StoredAnswersTest, SoIsOneWithAnAnswerOfNoSession) {
  Start(1 << 20);
  now_->answers.Add(SessionId{99}, 1, schema::EncodeAnswer({.revision = kFirstRevision}));
  Commit();
  EXPECT_TRUE(absl::IsDataLoss(Loaded(kv_, 0).status));
}

TEST_F(StoredAnswersTest, AfterEveryBatchTheStoreLoadsWhatIsRemembered) {
  Rng rng(1);
  for (int life = 0; life < 200; ++life) {
    const std::size_t most = std::array<std::size_t, 4>{0, 300, 300, 2000}.at(rng.Below(4));
    ASSERT_NO_FATAL_FAILURE(Start(most));
    for (std::uint64_t batches = rng.Below(30); batches > 0; --batches) {
      for (std::uint64_t entries = rng.Below(6); entries > 0; --entries) {
        const SessionId id = kSessionIds.at(rng.Below(kSessionIds.size()));
        rng.Chance(1, 100) ? BeginAnew(id) : AnswerByChance(id, rng);
      }
      Commit();
      ASSERT_LE(ExtentOf(schema::JournalRows()).bytes, most) << "life " << life;
      ASSERT_NO_FATAL_FAILURE(ExpectTheStoreToLoadWhatIsRemembered()) << "life " << life;
    }
  }
}

}  // namespace
}  // namespace cairn::kv::test
