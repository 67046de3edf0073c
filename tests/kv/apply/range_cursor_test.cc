// A Range in chunks gives the same response, regardless of chunk size, memory limit and concurrent changes.

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "kv/model/errors.h"
#include "tests/kv/apply/member_under_test.h"
#include "tests/kv/apply/random_requests.h"
#include "tests/kv/store/temp_directory.h"

namespace cairn::kv::test {
namespace {

using etcdserverpb::RangeRequest;
using etcdserverpb::RangeResponse;

struct Streamed {
  absl::Status status;
  Revision revision{};
  RangeResponse body;
  std::vector<std::size_t> pieces;  // Their sizes.

  [[nodiscard]] std::size_t largest() const {
    return pieces.empty() ? 0 : *std::max_element(pieces.begin(), pieces.end());
  }
};

struct StreamSettings {
  PieceLimits piece = {};
  StreamLimits limits = {};
  std::function<void()> between = [] {};  // Called before each piece.
};

// The whole response, put together.
Streamed Stream(Reader& reader, const RangeRequest& request, const StreamSettings& how = {}) {
  Streamed streamed;
  auto cursor = reader.OpenRange(request, how.limits);
  if (!cursor.ok()) {
    streamed.status = cursor.status();
    return streamed;
  }
  streamed.revision = (*cursor)->revision();
  for (int calls = 0; calls < 1'000'000; ++calls) {
    how.between();
    auto piece = (*cursor)->Next(how.piece);
    if (!piece.ok()) {
      streamed.status = piece.status();
      return streamed;
    }
    const std::string bytes = Flatten(piece->body);
    EXPECT_TRUE(streamed.body.MergeFromString(bytes));
    if (!bytes.empty()) streamed.pieces.push_back(bytes.size());
    if (piece->last) return streamed;
  }
  streamed.status = absl::InternalError("it does not end");
  return streamed;
}

RangeRequest AllBy(RangeRequest::SortTarget target, RangeRequest::SortOrder order) {
  RangeRequest request = All();
  request.set_sort_target(target);
  request.set_sort_order(order);
  return request;
}

class RangeCursors : public testing::Test {
 protected:
  // `n` keys whose orders by key, value, version and modification differ.
  void Fill(int n) {
    for (int i = 0; i < n; ++i) member_.Put(Key(i * 7 % n), fmt::format("{:04}", i * 13 % n));
    for (int i = 0; i < n; i += 3) member_.Put(Key(i), fmt::format("{:04}", i * 5 % n));
  }
  static std::string Key(int i) { return fmt::format("k{:04}", i); }

  MemoryStoreDirectory store_directory_;
  MemberUnderTest member_{store_directory_};
};

TEST_F(RangeCursors, AnEmptyRangeIsOneLastPiece) {
  const Streamed got = Stream(member_.reader(), All());
  EXPECT_TRUE(got.status.ok()) << got.status;
  EXPECT_EQ(got.body.count(), 0);
  EXPECT_EQ(got.revision, Revision{1});
  for (const auto order : {RangeRequest::ASCEND, RangeRequest::DESCEND}) {
    EXPECT_TRUE(Stream(member_.reader(), AllBy(RangeRequest::KEY, order)).status.ok());
    EXPECT_TRUE(Stream(member_.reader(), AllBy(RangeRequest::VALUE, order)).status.ok());
  }
}

TEST_F(RangeCursors, RevisionsThatCannotBeReadAreRejectedAtOnce) {
  for (int i = 0; i < 3; ++i) member_.Put("k", "v");
  ASSERT_TRUE(member_.Compact(3).ok());
  RangeRequest request = All();
  request.set_revision(5);
  EXPECT_EQ(member_.reader().OpenRange(request, {}).status(), errors::FutureRevision());
  request.set_revision(2);
  EXPECT_EQ(member_.reader().OpenRange(request, {}).status(), errors::Compacted());
  request.set_revision(3);
  EXPECT_TRUE(member_.reader().OpenRange(request, {}).ok());
  request.set_revision(-1);
  EXPECT_EQ(Stream(member_.reader(), request).body.kvs(0).mod_revision(), 4);
}

TEST_F(RangeCursors, PiecesRespectTheLimitAndTheCountComesLast) {
  for (int i = 0; i < 200; ++i) member_.Put(Key(i), std::string(1000, 'v'));
  member_.Put(Key(100), std::string(50'000, 'v'));
  for (const auto order : {RangeRequest::ASCEND, RangeRequest::DESCEND}) {
    Streamed got = Stream(member_.reader(), AllBy(RangeRequest::KEY, order), {.piece = {.bytes = 10'000}});
    ASSERT_TRUE(got.status.ok()) << got.status;
    EXPECT_EQ(got.body.kvs_size(), 200);
    const auto above =
        std::count_if(got.pieces.begin(), got.pieces.end(), [](std::size_t bytes) { return bytes > 10'010; });
    EXPECT_EQ(above, 1);
    EXPECT_LE(got.largest(), 50'100U);
    EXPECT_LE(got.pieces.size(), 26U) << "they are filled";
  }
  const RangeRequest all = All();  // It outlives the cursor.
  const auto cursor = member_.reader().OpenRange(all, {});
  RangeResponse first;
  ASSERT_TRUE(first.ParseFromString(Flatten((*cursor)->Next({.bytes = 10'000})->body)));
  EXPECT_EQ(first.kvs_size(), 9);
  EXPECT_EQ(first.count(), 0);
}

TEST_F(RangeCursors, RespectTheKeyBudget) {
  Fill(100);
  RangeRequest rare = All();
  rare.set_max_create_revision(2);
  auto cursor = member_.reader().OpenRange(rare, {});
  int nothing_yet = 0;
  for (;; ++nothing_yet) {
    const auto piece = (*cursor)->Next({.keys = 10});
    ASSERT_TRUE(piece.ok()) << piece.status();
    if (piece->last) break;
    EXPECT_TRUE(piece->body.empty());
  }
  EXPECT_GE(nothing_yet, 9);
  // And goes on all the same where each call may look at one.
  EXPECT_EQ(Stream(member_.reader(), All(), {.piece = {.keys = 1}}).body.count(), 100);
}

TEST_F(RangeCursors, APageScansOnlyItsOwnKeysAndSharesRanksWithRange) {
  Fill(3000);
  RangeRequest count_only = All();
  count_only.set_count_only(true);
  for (RangeRequest request : {All(), count_only, AllBy(RangeRequest::MOD, RangeRequest::NONE)}) {
    request.set_key(Key(100));
    request.set_limit(10);
    SCOPED_TRACE(request.ShortDebugString());
    int calls = 0;
    const Streamed got =
        Stream(member_.reader(), request, {.piece = {.keys = 50}, .between = [&] { ++calls; }});
    EXPECT_EQ(calls, 1);
    EXPECT_EQ(got.body.count(), 2900);
    EXPECT_EQ(got.body.more(), !request.count_only());
    EXPECT_EQ(got.body.ShortDebugString(), member_.Range(request, {.max_keys = 300}).body.ShortDebugString());
  }
}

TEST_F(RangeCursors, PagesAreExactWhereverBatchesPiecesAndPausesEnd) {
  Rng rng(1);
  const auto change = [&] {
    member_.Put(Key(static_cast<int>(rng.Below(1000))), std::string(rng.Below(300), 'v'));
    member_.Delete(Key(static_cast<int>(rng.Below(1000))));
    if (rng.Chance(1, 50)) member_.Compact(member_.reader().current_revision().value());
  };
  Fill(1000);
  for (int round = 0; round < 200; ++round) {
    RangeRequest request = All();
    request.set_key(Key(static_cast<int>(rng.Below(rng.Chance(1, 2) ? 100 : 900))));
    request.set_keys_only(rng.Chance(1, 5));
    if (rng.Chance(1, 5)) request.set_min_mod_revision(500);
    RangeResponse expected = member_.Range(request).body;  // Without a limit it walks every key.
    const int keys = expected.kvs_size();
    const int limit = static_cast<int>(rng.Chance(1, 4) ? rng.Below(3) + keys - 1 : rng.Between(1, 200));
    request.set_limit(limit);
    expected.set_more(limit < keys);
    if (limit < keys) expected.mutable_kvs()->DeleteSubrange(limit, keys - limit);

    const PieceLimits piece = {.bytes = rng.Between(500, 8000), .keys = rng.Between(20, 300)};
    const Streamed got = Stream(member_.reader(), request, {.piece = piece, .between = change});
    ASSERT_EQ(got.body.SerializeAsString(), expected.SerializeAsString()) << "round " << round;
  }
}

TEST_F(RangeCursors, DescendingBlocksGrowUpToTheMemoryLimit) {
  Fill(300);
  const RangeRequest request = AllBy(RangeRequest::KEY, RangeRequest::DESCEND);
  Streamed got = Stream(member_.reader(), request, {.piece = {.keys = 7}, .limits = {.sort_bytes = 4096}});
  ASSERT_TRUE(got.status.ok()) << got.status;
  EXPECT_EQ(got.body.ShortDebugString(), member_.Range(request).body.ShortDebugString());
  Fill(2000);
  got = Stream(member_.reader(), request, {.limits = {.sort_bytes = 4096}});
  EXPECT_EQ(got.status.code(), absl::StatusCode::kResourceExhausted);
  EXPECT_NE(MessageOf(got.status).find("order of keys"), std::string_view::npos);
  EXPECT_TRUE(got.pieces.empty()) << "refused before the first key";
  EXPECT_EQ(Stream(member_.reader(), request).body.kvs_size(), 2000);
}

TEST_F(RangeCursors, SortsWhatDoesNotFitIntoMemoryInAFile) {
  Fill(300);
  const StreamSettings tight = {.piece = {.bytes = 1000, .keys = 50}, .limits = {.sort_bytes = 1024}};
  for (const auto target :
       {RangeRequest::VERSION, RangeRequest::CREATE, RangeRequest::MOD, RangeRequest::VALUE}) {
    for (const auto order : {RangeRequest::NONE, RangeRequest::ASCEND, RangeRequest::DESCEND}) {
      const RangeRequest request = AllBy(target, order);
      const Streamed got = Stream(member_.reader(), request, tight);
      ASSERT_TRUE(got.status.ok()) << got.status;
      EXPECT_EQ(got.body.ShortDebugString(), member_.Range(request).body.ShortDebugString());
    }
  }
  Fill(3000);
  RangeRequest request = AllBy(RangeRequest::MOD, RangeRequest::DESCEND);
  for (const int limit : {0, 40}) {
    request.set_limit(limit);
    const Streamed got = Stream(member_.reader(), request, tight);
    ASSERT_TRUE(got.status.ok()) << got.status;
    EXPECT_EQ(got.body.ShortDebugString(), member_.Range(request).body.ShortDebugString());
  }
}

TEST_F(RangeCursors, LargeValuesThatAreSortedByNeedNotFitTogether) {
  for (int i = 0; i < 20; ++i) member_.Put(Key(i), fmt::format("{:02}", i * 7 % 20) + std::string(5000, 'v'));
  const RangeRequest request = AllBy(RangeRequest::VALUE, RangeRequest::ASCEND);
  for (const std::size_t memory : {1024, 12'000, 1 << 20}) {
    const Streamed got = Stream(member_.reader(), request, {.limits = {.sort_bytes = memory}});
    ASSERT_TRUE(got.status.ok()) << got.status;
    EXPECT_EQ(got.body.ShortDebugString(), member_.Range(request).body.ShortDebugString()) << memory;
  }
}

TEST_F(RangeCursors, SortsShareOneMemoryBudget) {
  Fill(3);
  const RangeRequest by_value = AllBy(RangeRequest::VALUE, RangeRequest::ASCEND);
  const StreamLimits half = {.sort_bytes = 128 << 20};
  auto one = member_.reader().OpenRange(by_value, half);
  const auto two = member_.reader().OpenRange(by_value, half);
  ASSERT_TRUE(one.ok() && two.ok());
  EXPECT_EQ(member_.reader().OpenRange(by_value, {}).status(), errors::TooManyRequests());
  EXPECT_TRUE(member_.reader().OpenRange(All(), {}).ok()) << "needs none";
  one->reset();
  EXPECT_TRUE(member_.reader().OpenRange(by_value, {}).ok());
}

TEST_F(RangeCursors, AFinishedSortReleasesUnusedMemory) {
  Fill(30);
  for (const RangeRequest& request :
       {AllBy(RangeRequest::KEY, RangeRequest::DESCEND), AllBy(RangeRequest::VALUE, RangeRequest::ASCEND)}) {
    std::vector<std::unique_ptr<RangeCursor>> idle;
    for (int i = 0; i < 1000; ++i) {
      auto cursor = member_.reader().OpenRange(request, {});
      ASSERT_TRUE(cursor.ok()) << cursor.status() << " beside " << i;
      ASSERT_TRUE((*cursor)->Next({.bytes = 100}).ok());
      idle.push_back(*std::move(cursor));
    }
  }
}

TEST_F(RangeCursors, ReportBufferedBytes) {
  Fill(10);
  const RangeRequest all = All();
  const auto cursor = member_.reader().OpenRange(all, {});
  const auto paused = (*cursor)->Next({.keys = 5});
  ASSERT_TRUE(paused.ok()) << paused.status();
  EXPECT_TRUE(paused->body.empty());
  EXPECT_GT(paused->collected, 50U);
  EXPECT_EQ((*cursor)->Next({})->collected, 0U);
}

TEST_F(RangeCursors, StopWhenCancelled) {
  Fill(100);
  for (const RangeRequest& request : {All(), AllBy(RangeRequest::KEY, RangeRequest::DESCEND),
                                      AllBy(RangeRequest::VALUE, RangeRequest::ASCEND)}) {
    std::atomic<bool> abandoned{false};
    const auto cursor = member_.reader().OpenRange(request, {.cancelled = &abandoned});
    ASSERT_TRUE((*cursor)->Next({.bytes = 100}).ok());
    abandoned = true;
    EXPECT_EQ((*cursor)->Next({.bytes = 100}).status(), errors::WouldBlock());
  }
}

TEST_F(RangeCursors, SurviveDeletionAndCompaction) {
  Fill(100);
  for (const RangeRequest& request : {All(), AllBy(RangeRequest::KEY, RangeRequest::DESCEND),
                                      AllBy(RangeRequest::MOD, RangeRequest::ASCEND)}) {
    Fill(100);
    const auto before = member_.Range(request);
    int pieces = 0;
    const Streamed got =
        Stream(member_.reader(), request,
               {.piece = {.bytes = 200}, .limits = {.sort_bytes = 4096}, .between = [&] {
                  if (++pieces != 3) return;
                  member_.Delete("k", "l");
                  const Revision now = member_.Put("other", "v").revision;
                  ASSERT_TRUE(member_.Compact(now.value()).ok());
                  bool removed = false;
                  member_.database().WhenCompacted(
                      now, [&removed](const absl::Status& status) { removed = status.ok(); });
                  EXPECT_TRUE(removed) << "nor does it hold up a compaction";
                }});
    ASSERT_TRUE(got.status.ok()) << got.status;
    EXPECT_EQ(got.body.ShortDebugString(), before.body.ShortDebugString());
    EXPECT_EQ(got.revision, before.revision);
    EXPECT_GT(got.pieces.size(), 10U);
    member_.Delete("other");
  }
}

// Random requests on few keys, read while everything goes on changing.
class RangeCursorModel : public testing::TestWithParam<std::uint64_t> {
 protected:
  static DatabaseOptions Options() {
    DatabaseOptions options = SmallOptions();
    options.store.compaction_step = 3;
    // Of even seeds everything is written behind at once, so that tables come and go.
    options.store.key_index_bytes = GetParam() % 2 == 0 ? 1 : 1 << 20;
    return options;
  }

  static void Run(MemberUnderTest& member, int reads) {
    RandomRequests random(GetParam());
    Rng& rng = random.rng();
    const auto change = [&] {
      const std::uint64_t dice = rng.Below(20);
      if (dice < 12) {
        etcdserverpb::PutRequest put = random.Put();
        put.set_lease(0);
        member.Put(put);
      } else if (dice < 19) {
        const auto request = random.Delete();
        member.Delete(request.key(), request.range_end());
      } else {
        const Revision current = member.reader().current_revision();
        if (member.reader().compacted_revision() < current) {
          ASSERT_TRUE(member.Compact(current.value()).ok());
        }
      }
    };
    for (int read = 0; read < reads; ++read) {
      for (std::uint64_t i = rng.Below(12); i > 0; --i) change();
      RangeRequest request = random.Range();
      const auto oldest =
          static_cast<std::uint64_t>(std::max<std::int64_t>(member.reader().compacted_revision().value(), 1));
      const auto newest = static_cast<std::uint64_t>(member.reader().current_revision().value());
      request.set_revision(rng.Chance(1, 2) ? 0 : static_cast<std::int64_t>(rng.Between(oldest, newest)));
      const auto expected = member.Range(request);
      ASSERT_TRUE(expected.ok()) << expected.status;
      StreamSettings how;
      how.piece = {.bytes = 1 + rng.Below(200), .keys = 1 + rng.Below(6)};
      how.limits.sort_bytes = rng.Chance(1, 2) ? 1024 : 1 << 20;
      if (rng.Chance(2, 3)) how.between = change;
      const Streamed got = Stream(member.reader(), request, how);
      ASSERT_TRUE(got.status.ok()) << got.status << " " << request.ShortDebugString();
      ASSERT_EQ(got.body.ShortDebugString(), expected.body.ShortDebugString())
          << "seed " << GetParam() << " read " << read << " request " << request.ShortDebugString();
      ASSERT_EQ(got.revision, expected.revision);
    }
  }
};

TEST_P(RangeCursorModel, PiecesEqualTheRangeAtTheStartRevision) {
  MemoryStoreDirectory store_directory;
  MemberUnderTest member(store_directory, Options());
  Run(member, 300);
}

TEST_P(RangeCursorModel, PiecesEqualTheRangeOnRocksDb) {
  const TempDirectory directory;
  MemberUnderTest member(directory.path(), Options());
  Run(member, 60);
}

INSTANTIATE_TEST_SUITE_P(Seeds, RangeCursorModel, testing::Range<std::uint64_t>(1, 9));

}  // namespace
}  // namespace cairn::kv::test
