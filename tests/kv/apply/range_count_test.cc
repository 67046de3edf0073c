// The count of a limited range comes from cached ranks. An unlimited range walks every key, and is the
// oracle.

#include <gtest/gtest.h>

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "kv/model/errors.h"
#include "kv/store/count/stored_ranks.h"
#include "kv/store/index/index_writer.h"
#include "kv/store/schema/schema.h"
#include "raft/base/rng.h"
#include "tests/kv/apply/member_under_test.h"
#include "tests/kv/store/temp_directory.h"

namespace cairn::kv::test {
namespace {

class RangeCounts : public testing::Test {
 protected:
  using Request = etcdserverpb::RangeRequest;
  static constexpr std::uint64_t kKeySpace = 300;

  static DatabaseOptions TinySpans(std::uint64_t seed) {
    DatabaseOptions options = SmallOptions();
    options.batch_bytes = 512;
    options.store.key_index_bytes = seed % 4 < 2 ? 16 << 10 : 2 << 10;
    options.store.count_span_keys = static_cast<std::int64_t>(1 + seed % 3);
    options.store.count_log_bytes = std::size_t{128} << (2 * (seed % 5));
    options.store.count_cache_bytes = seed % 2 == 0 ? 4 << 10 : 1 << 20;
    if (seed % 7 < 2) options.store.count_cache_bytes = 0;  // Each count needs the stored ranks.
    return options;
  }

  static std::string Key(std::uint64_t number) {
    return fmt::format("k{:06}", number) +
           std::string(number % 7 == 0 ? 60 : 0, number % 2 == 0 ? '\0' : '\xff');
  }

  static Request RandomRange(Rng& rng) {
    Request request = All();
    if (rng.Chance(3, 4)) request.set_key(Key(rng.Below(kKeySpace * 2 / 3)));
    if (rng.Chance(2, 3)) request.set_range_end(Key(rng.Between(kKeySpace / 3, kKeySpace)));
    request.set_limit(static_cast<std::int64_t>(rng.Between(1, 5)));
    request.set_count_only(rng.Chance(1, 3));
    request.set_keys_only(rng.Chance(1, 2));
    if (rng.Chance(1, 8)) request.set_min_mod_revision(static_cast<std::int64_t>(rng.Below(100)));
    return request;
  }

  // Adds `request`, and then its oracle.
  static void AddPair(etcdserverpb::TxnRequest& txn, Request request) {
    *txn.add_success()->mutable_request_range() = request;
    request.set_limit(0);
    request.set_count_only(false);
    request.set_keys_only(true);
    *txn.add_success()->mutable_request_range() = request;
  }

  static void CheckPairs(const etcdserverpb::TxnRequest& txn,
                         const DecodedResult<etcdserverpb::TxnResponse>& got) {
    ASSERT_TRUE(got.ok()) << got.status;
    for (int i = 0; i < txn.success_size(); ++i) {
      if (!txn.success(i).has_request_range()) continue;
      const Request& request = txn.success(i).request_range();
      const auto& page = got.body.responses(i).response_range();
      const auto& walked = got.body.responses(++i).response_range();
      ASSERT_EQ(page.count(), walked.count()) << request.ShortDebugString();
      ASSERT_EQ(page.more(), !request.count_only() && walked.kvs_size() > request.limit());
    }
  }

  void RandomRead(Rng& rng) {
    const std::int64_t now = member_->reader().current_revision().value();
    const auto age = static_cast<std::int64_t>(rng.Below(rng.Chance(1, 2) ? 2 : 60));
    etcdserverpb::TxnRequest txn;
    for (int i = 0; i < 2; ++i) {
      Request request = RandomRange(rng);
      request.set_revision(
          std::max({now - age, member_->reader().compacted_revision().value(), std::int64_t{1}}));
      AddPair(txn, request);
    }
    // As a poller does: a read that runs out of budget must leave nothing wrong behind.
    auto got = member_->reader().ReadOnlyTxn(txn, {.max_keys = rng.Below(100)});
    if (!got.ok()) got = member_->reader().ReadOnlyTxn(txn, {});
    if (got.status() == errors::Compacted()) return;  // By a concurrent writer.
    CheckPairs(txn, MemberUnderTest::Read<etcdserverpb::TxnResponse>(std::move(got)));
  }

  void RandomWrite(Rng& rng) {
    if (rng.Chance(1, 30)) member_->Compact(member_->reader().current_revision().value() - 10);
    if (rng.Chance(1, 20)) member_->Revoke(1);
    member_->Grant(1, 1000);
    etcdserverpb::TxnRequest txn;
    std::uint64_t key = rng.Below(kKeySpace);
    for (std::uint64_t ops = rng.Between(1, 20); ops > 0; --ops, key += rng.Between(1, 3)) {
      if (rng.Chance(1, 10)) AddPair(txn, RandomRange(rng));
      if (rng.Chance(1, 12)) {
        auto& deletion = *txn.add_success()->mutable_request_delete_range();
        deletion.set_key(Key(key));
        deletion.set_range_end(Key(key += rng.Between(1, 20)));
      } else {
        auto& put = *txn.add_success()->mutable_request_put();
        put.set_key(Key(key));
        put.set_lease(rng.Chance(1, 10) ? 1 : 0);
      }
    }
    CheckPairs(txn, member_->Txn(txn));
  }

  static void Transfer(MemberUnderTest& from, MemberUnderTest& to) {
    const auto source = from.machine().OpenSnapshot().value();
    auto sink = to.machine().ReceiveSnapshot(source->meta(), source->manifest()).value();
    for (auto at = sink->next(); at.file < source->files().size(); at = sink->next()) {
      std::string bytes;
      ASSERT_TRUE(source->Read(at.file, at.offset, source->files()[at.file].size - at.offset, bytes).ok());
      ASSERT_TRUE(sink->Write(at, bytes).ok());
    }
    ASSERT_TRUE(sink->Finish().ok());
    ASSERT_TRUE(to.machine().Install(std::move(sink)).ok());
  }

  // The snapshot has changes that this member never applied.
  void InstallSnapshot(Rng& rng) {
    MemoryStoreDirectory store_directory;
    MemberUnderTest leader(store_directory);
    Transfer(*member_, leader);
    for (int i = 0; i < 10; ++i) leader.Put(Key(rng.Below(kKeySpace)), "v");
    Transfer(leader, *member_);
  }

  void Fill(std::uint64_t from, std::uint64_t to) {
    for (; from < to; ++from) member_->Put(Key(from), "v");
  }

  // -1 if that takes more than `max_keys`.
  std::int64_t CountFrom(std::uint64_t key, std::int64_t revision, std::uint64_t max_keys) {
    Request request = All();
    request.set_key(Key(key));
    request.set_revision(revision);
    request.set_limit(10);
    const auto page = member_->Range(request, {.max_keys = max_keys});
    return page.ok() ? page.body.count() : -1;
  }

  // By default with key tables of about 100 keys. `edit` sees the closed store.
  void Restart(const std::function<void(OrderedKv&, WriteBatch&)>& edit = {},
               const DatabaseOptions& options = TinySpans(9)) {
    if (member_ != nullptr) {
      EXPECT_TRUE(member_->database().Close().ok());
    }
    member_.reset();
    if (edit) {
      const OpenedStore store = store_directory_.OpenCurrent().value();
      const auto batch = store.kv->NewBatch();
      edit(*store.kv, *batch);
      EXPECT_TRUE(store.kv->Write(*batch).ok() && store.kv->FlushAll().ok());
    }
    member_ = std::make_unique<MemberUnderTest>(store_directory_, options);
  }

  void RunSeeds(std::uint64_t first, std::uint64_t end) {
    for (std::uint64_t seed = first; seed < end && !HasFailure(); ++seed) {
      SCOPED_TRACE(fmt::format("seed {}", seed));
      Rng rng(seed);
      MemoryStoreDirectory store_directory;
      for (int start = 0; start < 3; ++start) {
        member_ = std::make_unique<MemberUnderTest>(store_directory, TinySpans(seed));
        for (int step = 0; step < 60 && !HasFailure(); ++step) {
          RandomRead(rng);
          RandomWrite(rng);
          if (rng.Chance(1, 80)) InstallSnapshot(rng);
        }
        if (rng.Chance(2, 3)) {
          EXPECT_TRUE(member_->database().Close().ok());
        }
        member_.reset();
      }
    }
  }

  TempDirectory directory_;
  MemoryStoreDirectory store_directory_;
  std::unique_ptr<MemberUnderTest> member_;
};

TEST_F(RangeCounts, EqualTheWalkThroughRestartsCompactionsAndSnapshots) { RunSeeds(0, 4); }

TEST_F(RangeCounts, EqualTheWalkThroughRestartsCompactionsAndSnapshotsWithMoreSeeds) { RunSeeds(4, 30); }

TEST_F(RangeCounts, EqualTheWalkBesideWritesAndDefragmentation) {
  member_ = std::make_unique<MemberUnderTest>(directory_.path(), TinySpans(13));
  std::atomic<int> reads{0};
  std::vector<std::jthread> readers;
  for (std::uint64_t seed = 1; seed <= 3; ++seed) {
    readers.emplace_back([&, seed](const std::stop_token& stop) {
      for (Rng rng(seed); !stop.stop_requested(); ++reads) RandomRead(rng);
    });
  }
  Rng rng(0);
  for (int step = 0; step < 500 || reads < 500; ++step) {
    RandomWrite(rng);
    if (step == 250) {
      EXPECT_TRUE(member_->database().Defragment().ok());
    }
  }
}

TEST_F(RangeCounts, OnlyTheFirstPageWalksTheRange) {
  member_ = std::make_unique<MemberUnderTest>(store_directory_);
  Fill(0, 5000);
  EXPECT_EQ(CountFrom(0, 0, 4000), -1);
  EXPECT_EQ(CountFrom(0, 0, 6000), 5000);
  for (std::uint64_t page = 1; page < 40; ++page) {
    Fill(5000 + 50 * (page - 1), 5000 + 50 * page);
    EXPECT_EQ(CountFrom(100 * page, 5001, 500), 5000 - 100 * page);
    EXPECT_EQ(CountFrom(0, 0, 500), 5000 + 50 * page);
  }
}

TEST_F(RangeCounts, TheFirstPageAfterARestartUsesTheStoredRanks) {
  Restart();
  Fill(0, 3000);
  member_->Delete(Key(1000), Key(1500));  // Spans several key tables.
  member_->Delete(Key(2000));
  Fill(2001, 2005);
  Restart();
  EXPECT_EQ(CountFrom(100, 0, 300), 2399);
}

TEST_F(RangeCounts, RanksThatAnEarlierReleaseLeftStaleAreRebuilt) {
  Restart();
  Fill(0, 500);
  std::string stale;
  Restart([&](OrderedKv& kv, WriteBatch&) { stale = kv.Get(Family::kMeta, kRanksRow).value()->bytes(); });
  Fill(500, 3000);
  Restart([&](OrderedKv&, WriteBatch& batch) { batch.Put(Family::kMeta, kRanksRow, stale); });
  EXPECT_EQ(CountFrom(100, 0, 300), 2900);
}

TEST_F(RangeCounts, RanksOfARequestThatIsRolledBackAreRebuilt) {
  Restart();
  Fill(0, 1000);
  std::string state;
  Restart(
      [&](OrderedKv& kv, WriteBatch&) { state = kv.Get(Family::kMeta, schema::kStateRow).value()->bytes(); });
  member_->Delete(Key(200), Key(800));
  // As after a crash before the request's last batch.
  Restart([&](OrderedKv&, WriteBatch& batch) { batch.Put(Family::kMeta, schema::kStateRow, state); });
  Fill(1000, 1001);
  EXPECT_EQ(CountFrom(100, 0, 300), 901);
}

TEST_F(RangeCounts, RanksOfARequestThatAnEarlierReleaseRolledBackAndReplayedAreRebuilt) {
  Restart();
  Fill(0, 1000);
  const RevisionId before = schema::EndOf(member_->reader().current_revision());
  member_->Delete(Key(200), Key(800));
  DatabaseOptions options = TinySpans(0);
  options.store.key_index_bytes = 1 << 20;  // The replayed request stays in memory.
  const auto roll_back = [&](OrderedKv& kv, WriteBatch& batch) {
    for (std::uint64_t key = 200; key < 800; ++key)
      ASSERT_TRUE(RollBackVersions(kv, batch, Key(key), before).ok());
  };
  Restart(roll_back, options);
  for (std::uint64_t key = 150; key < 200; ++key) ASSERT_EQ(CountFrom(key, 0, 10'000), 400 - key);
}

TEST_F(RangeCounts, ARevisionOlderThanTheChangeLogIsWalkedOnce) {
  DatabaseOptions options = SmallOptions();
  options.store.count_log_bytes = 1 << 10;
  member_ = std::make_unique<MemberUnderTest>(store_directory_, options);
  Fill(0, 3000);
  EXPECT_EQ(CountFrom(0, 0, 4000), 3000);
  EXPECT_EQ(CountFrom(0, 2001, 1000), -1) << "the log exceeds its bound";
  EXPECT_EQ(CountFrom(0, 2001, 4000), 2000);
  EXPECT_EQ(CountFrom(100, 2001, 200), 1900);
}

TEST_F(RangeCounts, ASpanThatHasGrownIsWalkedOnce) {
  member_ = std::make_unique<MemberUnderTest>(store_directory_);
  Fill(0, 1000);
  EXPECT_EQ(CountFrom(0, 0, 2000), 1000);
  Fill(1000, 4000);
  EXPECT_EQ(CountFrom(1500, 0, 4000), 2500);
  EXPECT_EQ(CountFrom(1600, 0, 200), 2400);
}

TEST_F(RangeCounts, AFullCacheWidensSpansAndEvictsTheOldestTable) {
  DatabaseOptions options = SmallOptions();
  options.store.count_span_keys = 1;
  options.store.count_log_bytes = 0;
  options.store.count_cache_bytes = 16 << 10;
  member_ = std::make_unique<MemberUnderTest>(store_directory_, options);
  Fill(0, 1100);
  for (std::int64_t keys = 1000; keys <= 1020; ++keys) EXPECT_EQ(CountFrom(0, keys + 1, 2000), keys);
  EXPECT_EQ(CountFrom(100, 1021, 200), 920);
  EXPECT_EQ(CountFrom(100, 1001, 200), -1);
}

}  // namespace
}  // namespace cairn::kv::test
