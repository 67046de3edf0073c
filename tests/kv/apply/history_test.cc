// What a read of the history brings, on the whole path from an encoded command.

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <set>
#include <string>
#include <vector>

#include "kv/model/errors.h"
#include "kv/model/range.h"
#include "raft/base/rng.h"
#include "tests/kv/apply/member_under_test.h"

namespace cairn::kv::test {
namespace {

class History : public testing::Test {
 protected:
  // Revision 2 puts `a`, revision 3 a hundred keys, revision 4 deletes those, revision 5 puts `z`.
  History() {
    member_.Put("a", "1");
    etcdserverpb::TxnRequest txn;
    for (int i = 0; i < 100; ++i) {
      etcdserverpb::PutRequest& put = *txn.add_success()->mutable_request_put();
      put.set_key(fmt::format("k{:03}", i));
      put.set_value(std::string(100, 'x'));
    }
    member_.Txn(txn);
    member_.Delete("k", "l");
    member_.Put("z", "1");
  }

  // "3.0-3.9": revisions and the first and last sub revision of each.
  static std::vector<std::string> Describe(const HistoryChunk& chunk) {
    std::vector<std::string> all;
    for (const auto& revision : chunk.revisions) {
      all.push_back(fmt::format("{}.{}-{}", revision->revision, revision->events.front().id.sub,
                                revision->events.back().id.sub));
    }
    return all;
  }

  HistoryChunk Read(RevisionId from, const KeyRange* range, const HistoryLimits& limits) {
    auto chunk = member_.reader().ReadHistory(from, range, limits);
    EXPECT_TRUE(chunk.ok());
    return chunk.ok() ? *std::move(chunk) : HistoryChunk{};
  }

  MemoryStoreDirectory store_directory_;
  MemberUnderTest member_{store_directory_};
};

using Lines = std::vector<std::string>;
constexpr std::size_t kMuch = 1 << 20;

// As etcd, which reads the revision before.
TEST_F(History, PrevKvSkipsVersionsOfTheSameRevision) {
  const auto before = [this](RevisionId replaced) -> std::string {
    const auto record = member_.reader().RecordBefore(Revision{6}, replaced);
    if (!record.ok()) return std::string(record.status().message());
    if (!record->has_value()) return "nothing";
    mvccpb::KeyValue kv;
    EXPECT_TRUE(kv.ParseFromString(std::string((*record)->bytes())));
    return fmt::format("{}={}@{}", kv.key(), kv.value(), kv.mod_revision());
  };
  etcdserverpb::TxnRequest txn;
  const auto nested = [&txn] { return txn.add_success()->mutable_request_txn()->add_success(); };
  for (const char* key : {"a", "new"}) {
    etcdserverpb::PutRequest& put = *nested()->mutable_request_put();
    put.set_key(key);
    put.set_value("2");
  }
  nested()->mutable_request_delete_range()->set_key("a");
  nested()->mutable_request_delete_range()->set_key("new");
  ASSERT_TRUE(member_.Txn(txn).ok());
  const HistoryChunk chunk = Read({.main = Revision{6}}, nullptr, {.revisions = 10, .bytes = kMuch});
  const std::span<const Event> events = chunk.revisions.at(0)->events;
  ASSERT_EQ(events.size(), 4U);
  EXPECT_EQ(before(*events[0].previous), "a=1@2");
  EXPECT_EQ(events[1].previous, std::nullopt);
  EXPECT_EQ(before(*events[2].previous), "a=1@2") << "though the version it deleted is its own";
  EXPECT_EQ(before(*events[3].previous), "nothing");
}

TEST_F(History, EverythingFromARevisionOn) {
  const HistoryChunk chunk = Read({.main = Revision{3}}, nullptr, {.revisions = 10, .bytes = kMuch});
  EXPECT_EQ(Describe(chunk), (Lines{"3.0-99", "4.0-99", "5.0-0"}));
  EXPECT_EQ(chunk.next, (RevisionId{.main = Revision{6}}));
}

TEST_F(History, AChunkEndsBetweenRevisionsByDefault) {
  const HistoryChunk chunk = Read({.main = Revision{2}}, nullptr, {.revisions = 10, .bytes = 200});
  EXPECT_EQ(Describe(chunk), (Lines{"2.0-0", "3.0-99"}));
  EXPECT_EQ(chunk.next, (RevisionId{.main = Revision{4}}));
}

TEST_F(History, ALargeRevisionIsReadInParts) {
  RevisionId from{.main = Revision{3}};
  std::int64_t expected = 0;
  int chunks = 0;
  while (from.main == Revision{3}) {
    const HistoryChunk chunk = Read(from, nullptr, {.revisions = 1, .bytes = 1, .revision_bytes = 2000});
    ASSERT_EQ(chunk.revisions.size(), 1U);
    EXPECT_LE(chunk.revisions[0]->events.size(), 20U);
    for (const Event& event : chunk.revisions[0]->events) {
      EXPECT_EQ(event.id, (RevisionId{.main = Revision{3}, .sub = expected++}));
    }
    ASSERT_GT(chunk.next, from);
    from = chunk.next;
    ++chunks;
  }
  EXPECT_EQ(expected, 100);
  EXPECT_GE(chunks, 5);
  EXPECT_EQ(from, (RevisionId{.main = Revision{4}}));
}

TEST_F(History, FilteredChangesCountTowardsTheLimit) {
  const KeyRange rare = KeyRange::FromRequest("z", "");
  const HistoryLimits limits{.revisions = 10, .bytes = 2000, .revision_bytes = 2000};
  RevisionId from{.main = Revision{2}};
  int reads = 0;
  while (true) {
    const HistoryChunk chunk = Read(from, &rare, limits);
    ++reads;
    if (!chunk.revisions.empty()) {
      EXPECT_EQ(Describe(chunk), (Lines{"5.0-0"}));
      break;
    }
    ASSERT_GT(chunk.next, from);
    from = chunk.next;
  }
  EXPECT_GE(reads, 5);
}

TEST_F(History, InsideACompactedRevisionNothingIsRead) {
  member_.Compact(5);
  EXPECT_EQ(member_.reader()
                .ReadHistory({.main = Revision{3}, .sub = 50}, nullptr, {.revisions = 1, .bytes = 1})
                .status(),
            errors::Compacted());
}

class SharedScans : public History {
 protected:
  struct Walk {
    Lines changes;
    int reads = 0;
  };

  Walk ReadToEnd(RevisionId from, const KeyRange& range, const HistoryLimits& limits) {
    Walk walk;
    for (; from.main <= member_.reader().current_revision(); ++walk.reads) {
      const HistoryChunk chunk = Read(from, &range, limits);
      if (chunk.next <= from) ADD_FAILURE() << "no progress";
      if (chunk.next <= from) break;
      for (const auto& revision : chunk.revisions) {
        for (const Event& event : revision->events) {
          EXPECT_LT(event.id, chunk.next);
          walk.changes.push_back(fmt::format("{}.{} {} {} {}", revision->revision, event.id.sub,
                                             event.deletion, event.previous.has_value(),
                                             event.record.bytes()));
        }
      }
      from = chunk.next;
    }
    return walk;
  }
};

TEST_F(SharedScans, AQuietRangeSkipsWhatAnotherHasScanned) {
  for (int i = 0; i < 500; ++i) member_.Put(fmt::format("hot{}", i % 7), "1");
  member_.Put("quiet1", "1");
  member_.Put("quiet2", "1");
  const HistoryLimits limits{.revisions = 20, .bytes = kMuch, .shares_scans = true};
  const RevisionId from{.main = Revision{6}};
  EXPECT_GT(ReadToEnd(from, KeyRange::FromPrefix("quiet1"), limits).reads, 20);
  const Walk second = ReadToEnd(from, KeyRange::FromPrefix("quiet2"), limits);
  EXPECT_EQ(second.changes.size(), 1U);
  EXPECT_LE(second.reads, 2);
}

TEST_F(SharedScans, GiveTheChangesOfAPlainScan) {
  Rng rng(1);
  // Some keys end with others, and so share their bytes.
  const auto key = [&rng] { return fmt::format("{}{}", rng.Chance(1, 2) ? "1" : "", rng.Below(150)); };
  std::int64_t oldest = 1;
  for (int round = 0; round < 400; ++round) {
    etcdserverpb::TxnRequest txn;
    std::set<std::string> keys;
    for (std::uint64_t n = rng.Chance(1, 8) ? 60 : 3; n > 0; --n) keys.insert(key());
    for (const std::string& each : keys) txn.add_success()->mutable_request_put()->set_key(each);
    member_.Txn(txn);
    if (rng.Chance(1, 5)) member_.Delete(key(), key());
    const std::int64_t current = member_.reader().current_revision().value();
    if (rng.Chance(1, 100)) member_.Compact(oldest = (oldest + current) / 2 + 1);

    const std::string begin = key();
    const KeyRange range = rng.Chance(1, 2) ? KeyRange::FromPrefix(begin)
                                            : KeyRange::FromRequest(begin, rng.Chance(1, 4) ? key() : "");
    const RevisionId from{.main = Revision{oldest + static_cast<std::int64_t>(rng.Below(
                                                        static_cast<std::uint64_t>(current - oldest + 1)))},
                          .sub = static_cast<std::int64_t>(rng.Below(2))};
    const HistoryLimits shared{.revisions = 1 + rng.Below(30),
                               .bytes = 100 + rng.Below(5000),
                               .revision_bytes = 100 + rng.Below(2000),
                               .shares_scans = true};
    ASSERT_EQ(ReadToEnd(from, range, shared).changes,
              ReadToEnd(from, range, {.revisions = kMuch, .bytes = kMuch}).changes)
        << "round " << round;
  }
}

}  // namespace
}  // namespace cairn::kv::test
