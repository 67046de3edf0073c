#include "kv/store/schema/stored_responses.h"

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
  Loaded(OrderedKv& kv, std::size_t journal_bytes) : responses(table, journal_bytes) {
    for (const SessionId id : kSessionIds) table.Add(id, {.ttl_seconds = 60, .deadline = {}});
    status = responses.Load(kv);
  }

  SessionTable table;
  StoredResponses responses;
  absl::Status status;
};

class StoredResponsesTest : public testing::Test {
 protected:
  void Start(std::size_t journal_bytes) {
    now_ = std::make_unique<Loaded>(kv_, journal_bytes);
    ASSERT_TRUE(now_->status.ok()) << now_->status;
  }
  void Respond(SessionId id, std::uint64_t sequence, std::uint64_t acknowledged) {
    revision_ = Next(revision_);
    const std::string response =
        schema::EncodeResponse({.acknowledged = acknowledged, .revision = revision_});
    now_->table.Acknowledge(id, acknowledged);
    now_->responses.Add(id, sequence, response);
    now_->table.CacheResponse(id, sequence, response);
  }
  void ResponseAll(std::uint64_t sequence) {
    for (const SessionId id : kSessionIds) Respond(id, sequence, sequence - 1);
    Commit();
  }
  // In any order, with several in flight, as long as the session would take it.
  void ResponseByChance(SessionId id, Rng& rng) {
    const SessionState& session = *now_->table.Find(id);
    const std::uint64_t acknowledged = session.acknowledged + (rng.Chance(1, 3) ? rng.Below(8) : 0);
    const std::uint64_t sequence = acknowledged + 1 + rng.Below(12);
    if (!session.responses.contains(sequence)) Respond(id, sequence, acknowledged);
  }
  void Reopen(SessionId id) {
    now_->responses.RemoveSession(id, *batch_);
    now_->table.Remove(id);
    now_->table.Add(id, {.ttl_seconds = 60, .deadline = {}});
  }
  void Commit() {
    now_->responses.PutInto(*batch_);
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
      ASSERT_EQ(loaded.table.Find(id)->acknowledged, now_->table.Find(id)->acknowledged);
      ASSERT_EQ(loaded.table.Find(id)->responses, now_->table.Find(id)->responses);
    }
  }

  MemoryKv kv_;
  const std::unique_ptr<WriteBatch> batch_ = kv_.NewBatch();
  std::unique_ptr<Loaded> now_;
  Revision revision_ = kFirstRevision;
};

TEST_F(StoredResponsesTest, ABatchIsOneRowHoweverManySessionsItHas) {
  Start(1 << 20);
  for (std::uint64_t sequence = 1; sequence <= 10; ++sequence) ResponseAll(sequence);
  Commit();  // Without responses.
  EXPECT_EQ(ExtentOf(schema::JournalRows()).rows, 10U);
  EXPECT_EQ(ExtentOf(schema::ResponsesRows()).rows, 0U);
}

TEST_F(StoredResponsesTest, DrainingKeepsOnlyCachedResponses) {
  Start(1000);
  std::uint64_t sequence = 0;
  do {
    ResponseAll(++sequence);
  } while (ExtentOf(schema::JournalRows()).rows > 0 && sequence < 1000);
  EXPECT_GT(sequence, 10U);
  EXPECT_EQ(ExtentOf(schema::ResponsesRows()).rows, kSessionIds.size());
  EXPECT_LT(ExtentOf(schema::ResponsesRows()).bytes, kSessionIds.size() * 16) << "one answer of each";
  ResponseAll(++sequence);
  EXPECT_EQ(ExtentOf(schema::JournalRows()).rows, 1U) << "it has room again";
}

TEST_F(StoredResponsesTest, AReopenedSessionHasNoOldResponses) {
  Start(1 << 20);
  ResponseAll(1);
  Reopen(kSessionIds[0]);
  Commit();
  ExpectTheStoreToLoadWhatIsRemembered();
}

TEST_F(StoredResponsesTest, AJournalThatLacksARowIsDamaged) {
  Start(1 << 20);
  for (std::uint64_t sequence = 1; sequence <= 3; ++sequence) ResponseAll(sequence);
  batch_->Delete(Family::kSession, schema::JournalRow(1));
  Commit();
  EXPECT_TRUE(absl::IsDataLoss(Loaded(kv_, 0).status));
}

TEST_F(StoredResponsesTest, AJournalEntryWithoutASessionIsDamage) {
  Start(1 << 20);
  now_->responses.Add(SessionId{99}, 1, schema::EncodeResponse({.revision = kFirstRevision}));
  Commit();
  EXPECT_TRUE(absl::IsDataLoss(Loaded(kv_, 0).status));
}

TEST_F(StoredResponsesTest, TheStoreMatchesTheTableAfterEveryBatch) {
  Rng rng(1);
  for (int life = 0; life < 200; ++life) {
    const std::size_t most = std::array<std::size_t, 4>{0, 300, 300, 2000}.at(rng.Below(4));
    ASSERT_NO_FATAL_FAILURE(Start(most));
    for (std::uint64_t batches = rng.Below(30); batches > 0; --batches) {
      for (std::uint64_t entries = rng.Below(6); entries > 0; --entries) {
        const SessionId id = kSessionIds.at(rng.Below(kSessionIds.size()));
        rng.Chance(1, 100) ? Reopen(id) : ResponseByChance(id, rng);
      }
      Commit();
      ASSERT_LE(ExtentOf(schema::JournalRows()).bytes, most) << "life " << life;
      ASSERT_NO_FATAL_FAILURE(ExpectTheStoreToLoadWhatIsRemembered()) << "life " << life;
    }
  }
}

}  // namespace
}  // namespace cairn::kv::test
