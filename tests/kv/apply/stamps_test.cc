// The times and users of revisions, from the log to the resolution of a moment.

#include <absl/strings/escaping.h>
#include <gtest/gtest.h>

#include "kv/store/stamps/resolve_time.h"
#include "kv/store/stamps/stamp_clock.h"
#include "kv/store/stamps/stamp_rows.h"
#include "raft/base/join_text.h"
#include "raft/base/rng.h"
#include "tests/kv/apply/member_under_test.h"

namespace cairn::kv::test {
namespace {

class Stamps : public testing::Test {
 protected:
  static constexpr std::int64_t kNoReading = -1'772'373'900;
  static constexpr std::int64_t kYear = 31'536'000;

  static WallTime At(std::int64_t seconds) { return WallTime{(seconds - kNoReading) * 1000}; }
  static Payload PutAt(std::int64_t seconds) {
    return EncodeCommand(CommandKind::kPut, "\n\x01k", At(seconds));
  }
  static std::vector<StampRun> RunsOf(MemberUnderTest& member) {
    return *member.reader().ReadStamps(kFirstRevision, member.reader().current_revision(), SIZE_MAX);
  }

  void Write(std::initializer_list<std::int64_t> readings) {
    for (const std::int64_t seconds : readings) ASSERT_TRUE(member_.Apply(PutAt(seconds))->status.ok());
  }

  // The seconds of each stamped revision.
  std::string Times() {
    std::vector<std::string> times;
    for (const StampRun& run : RunsOf(member_)) {
      for (Revision revision = run.first; revision <= run.last; revision = Next(revision))
        times.push_back(run.stamp.time == kUnknownTime
                            ? "?"
                            : std::to_string(run.stamp.time.value() / 1000 + kNoReading));
    }
    return JoinText(times, " ");
  }

  std::string Resolved(const Moment& moment) {
    const absl::StatusOr<Revision> revision = ResolveMoment(member_.reader(), moment, At(10'000));
    return revision.ok() ? std::to_string(revision->value()) : std::string(MessageOf(revision.status()));
  }

  MemoryStoreDirectory directory_;
  MemberUnderTest member_{directory_};
};

TEST_F(Stamps, NeverDecrease) {
  Write({10, 8, 11, 1000, 999});
  EXPECT_EQ(Times(), "10 10 11 1000 1000");
}

TEST_F(Stamps, AReadingFarBehindAffectsOnlyItsRevision) {
  Write({0, 1000, 500, 1001, -kYear, -kYear, -kYear, -kYear, 1002, -40 * kYear, 1003});
  EXPECT_EQ(Times(), "0 1000 ? 1001 ? ? ? ? 1002 ? 1003");
}

TEST_F(Stamps, AReadingFarAheadIsWithdrawn) {
  Write({1, 2, kYear});
  EXPECT_NE(Resolved(At(3)).find("revisions 4 to 4 have no time"), std::string::npos);
  Write({4, 5, 6});
  EXPECT_EQ(Times(), "1 2 ? ? 5 6");
  EXPECT_EQ(Resolved(At(5)), "6");
}

TEST_F(Stamps, ClocksThatWereSetBackPrevailAfterFiveMinutes) {
  Write({1, kYear, kYear + 100, kYear + 200, 300, 400, 599, 600, 601});
  EXPECT_EQ(Times(), "1 ? ? ? ? ? ? 600 601");
}

TEST_F(Stamps, AnyReadingsGiveOrderedTimesWhateverTheBatchesAndRestarts) {
  Rng rng(1);
  MemoryStoreDirectory other_directory;
  std::optional<MemberUnderTest> other(other_directory);
  for (std::int64_t now = 0; now < 2000;) {
    std::vector<raft::ApplyItem> items(rng.Between(1, 60));
    for (raft::ApplyItem& item : items) {
      const std::int64_t error = rng.Below(10) == 0 ? static_cast<std::int64_t>(rng.Below(2000)) - 1000 : 0;
      item.entry = member_.NextEntry(raft::EntryKind::kCommand, PutAt(++now + error));
      member_.Apply(item.entry.payload);
    }
    ASSERT_TRUE(other->machine().Apply(items).ok());
    ASSERT_TRUE(other->database().Close().ok());
    other.emplace(other_directory);
  }
  std::vector<StampRun> runs = RunsOf(member_);
  EXPECT_TRUE(runs == RunsOf(*other));
  std::erase_if(runs, [](const StampRun& run) { return run.stamp.time == kUnknownTime; });
  EXPECT_GT(runs.size(), 100U);
  EXPECT_TRUE(std::ranges::is_sorted(runs, {}, [](const StampRun& run) { return run.stamp.time; }));
}

TEST_F(Stamps, AStepOfTheClockCountsOnlyAfterAMinute) {
  StepFilter filter(At(0), 0);
  for (const auto& [wall, monotonic] : {std::pair(1, 1), {600, 2}, {3, 3}, {-9, 4}, {662, 62}, {663, 63}}) {
    filter.Track(At(wall), monotonic * 1000);
    member_.Apply(EncodeCommand(CommandKind::kPut, "\n\x01k", filter.Filter(At(wall), monotonic * 1000)));
  }
  EXPECT_EQ(Times(), "1 ? 3 ? ? 663");
  EXPECT_EQ(ResolveMoment(member_.reader(), At(700), kUntrustedReading)->value(), 7);
  EXPECT_FALSE(ResolveMoment(member_.reader(), std::chrono::milliseconds(1), kUntrustedReading).ok());
}

TEST_F(Stamps, AreOutsideTheDigest) {
  MemoryStoreDirectory other_directory;
  MemberUnderTest other(other_directory);
  Write({1});
  other.Apply(PutAt(kNoReading));
  EXPECT_EQ(member_.database().digest().value, other.database().digest().value);
  EXPECT_TRUE(RunsOf(other).empty());
}

TEST_F(Stamps, EveryTimeResolvesToItsLastRevisionUntilItIsCompacted) {
  for (std::int64_t i = 1; i <= 200; ++i) Write({2 * i, 2 * i});
  for (std::int64_t time = 2; time <= 401; ++time) ASSERT_EQ(Resolved(At(time)), std::to_string(time | 1));
  EXPECT_EQ(Resolved(std::chrono::milliseconds(9'900'000)), "101");

  ASSERT_TRUE(member_.Compact(321).ok());
  EXPECT_EQ(Resolved(At(320)), "321");
  EXPECT_EQ(Resolved(At(319)),
            "2026-03-01T14:10:19.000Z is before the oldest change that is kept; the cluster keeps revisions "
            "321 to 401, "
            "with times from 2026-03-01T14:10:20.000Z (revision 321) on");
  const auto rows = directory_.current().NewCursor(Family::kStamps, {}, nullptr);
  rows->Seek("");
  EXPECT_EQ(absl::BytesToHexString(std::string(rows->key())), "0000000000000141");
}

TEST_F(Stamps, ATimeNextToAnUnknownOneIsNotGuessed) {
  Write({kNoReading, kNoReading, 10, 12, kNoReading, 20, 22, kNoReading});
  EXPECT_EQ(Resolved(At(11)), "4");
  EXPECT_EQ(Resolved(At(21)), "7");
  EXPECT_EQ(Resolved(std::chrono::milliseconds(0)), "9");
  for (const auto& [time, unknown] :
       {std::pair(9, "1 to 3 have no"), {15, "6 to 6 have no"}, {30, "9 to 9 have no"}})
    EXPECT_NE(Resolved(At(time)).find(unknown), std::string::npos) << Resolved(At(time));
}

// The examples of docs/formats/commands.md and store.md.
TEST_F(Stamps, HaveTheirGoldenEncodings) {
  EXPECT_EQ(absl::BytesToHexString(std::string(PutAt(0).bytes())), "01010a016b81c7ffff0fe07ab7a99c010000");
  const schema::StampRow row{.runs = {{Revision{2}, Revision{4}, {.time = At(0), .user = "bob"}},
                                      {Revision{5}, Revision{5}, {.time = At(1), .lease_expiry = true}}}};
  EXPECT_EQ(absl::BytesToHexString(schema::EncodeStampRow(row)), "0a03626f62120d190102e0f5ddcdca330500e807");
  EXPECT_TRUE(*schema::DecodeStampRow(schema::EncodeStampRow(row)) == row);
}

TEST(KeyHistory, FromTheIndexEqualsTheScan) {
  MemoryStoreDirectory directory;
  MemberUnderTest member(directory);
  etcdserverpb::TxnRequest twice;
  twice.add_success()->mutable_request_txn()->add_success()->mutable_request_put()->set_key("k");
  twice.add_success()->mutable_request_txn()->add_success()->mutable_request_delete_range()->set_key("k");
  const KeyRange key = KeyRange::FromRequest("k", "");
  const auto changes = [&](std::optional<Revision> last) {
    std::vector<RevisionId> ids;
    for (RevisionId next{member.reader().compacted_revision()};
         next.main <= member.reader().current_revision();) {
      const HistoryChunk chunk =
          *member.reader().ReadHistory(next, &key, {.revisions = 9, .bytes = 90, .last = last});
      for (const auto& revision : chunk.revisions)
        std::ranges::transform(revision->events, std::back_inserter(ids), &Event::id);
      next = chunk.next;
    }
    return ids;
  };
  for (int i = 0; i < 30; ++i) {
    member.Put("k", "1");
    member.Put("other", "");
    member.Delete("k");
    const Revision current = member.Txn(twice).revision;
    if (i % 3 == 2) member.Compact(current.value() - i % 7);
    ASSERT_FALSE(changes(current).empty());
    ASSERT_TRUE(changes(current) == changes(std::nullopt)) << i;
  }
}

}  // namespace
}  // namespace cairn::kv::test
