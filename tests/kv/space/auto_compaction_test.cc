#include "kv/space/auto_compaction.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "etcd/rpc.pb.h"
#include "kv/apply/kv_result.h"
#include "kv/model/command.h"
#include "kv/model/errors.h"
#include "kv/space/store_size.h"
#include "tests/kv/scripted_group.h"

namespace cairn::kv::test {
namespace {

using std::chrono::seconds;

class AutoCompactionTest : public testing::Test {
 protected:
  // The compact revision of the only proposal, which stays pending.
  [[nodiscard]] std::optional<std::int64_t> Proposed() const {
    if (group_.proposals.empty()) return std::nullopt;
    EXPECT_EQ(group_.proposals.size(), 1U);
    const auto command = DecodeCommand(group_.proposals.front().first.bytes());
    EXPECT_EQ(command->kind, CommandKind::kCompact);
    etcdserverpb::CompactionRequest request;
    EXPECT_TRUE(request.ParseFromArray(command->body.data(), static_cast<int>(command->body.size())));
    return request.revision();
  }
  void Respond(const absl::Status& status) {
    auto result = std::make_unique<KvResult>();
    result->status = status;
    group_.Respond(std::move(result));
  }
  // One step for each second up to `second`; the revision is ten times the second.
  void StepTo(int second) {
    for (; now_ <= second; ++now_) {
      current_ = Revision{10 * now_};
      compaction_.Step(start_ + seconds(now_));
    }
  }

  const std::chrono::steady_clock::time_point start_{seconds(1000)};
  ScriptedGroup group_;
  Revision current_;
  int now_ = 0;
  AutoCompaction compaction_{group_, [this] { return current_; }, KeepFor{seconds(100)}, start_};
};

TEST_F(AutoCompactionTest, HasOneProposalInFlight) {
  StepTo(99);
  EXPECT_EQ(Proposed(), std::nullopt);
  StepTo(190);
  EXPECT_EQ(Proposed(), 0) << "one, though nobody answers";
  Respond(absl::OkStatus());
  StepTo(200);
  EXPECT_EQ(Proposed(), 900);
}

TEST_F(AutoCompactionTest, AnAlreadyCompactedRevisionCountsAsSuccess) {
  StepTo(100);
  Respond(errors::Compacted());
  StepTo(199);
  EXPECT_EQ(Proposed(), std::nullopt);
}

TEST_F(AutoCompactionTest, RetriesALostProposal) {
  StepTo(100);
  group_.Respond(raft::MakeRaftError(raft::RaftError::kNoLeader, "none"));
  StepTo(110);
  EXPECT_EQ(Proposed(), 0);
}

TEST_F(AutoCompactionTest, TheDefaultKeepsAllHistoryUntilItsSpaceIsNeeded) {
  constexpr std::uint64_t kGiB = 1 << 30;
  constexpr int kMonth = 30 * 24 * 60;
  for (const SpaceInUse needed : {SpaceInUse{.store_bytes = 2 * kGiB + 1},
                                  {.store_bytes = kGiB + 1, .free_bytes = 3 * kGiB},
                                  {.has_quota = true},
                                  {.any_disk_is_low = true}}) {
    SpaceInUse space{.store_bytes = kGiB, .free_bytes = needed.free_bytes};
    AutoCompaction compaction(
        group_, [this] { return current_; }, KeepFor{std::chrono::hours(1)}, start_,
        [&space] { return NeedOfHistorySpace(space); });
    for (int minute = 0; minute <= kMonth; ++minute) {
      ASSERT_EQ(Proposed(), std::nullopt) << "minute " << minute;
      if (minute == kMonth) space = needed;
      current_ = Revision{minute};
      compaction.Step(start_ + std::chrono::minutes(minute));
    }
    ASSERT_NE(Proposed(), std::nullopt);
    EXPECT_LE(Proposed(), kMonth - 60) << "the last hour stays";
    EXPECT_GE(Proposed(), kMonth - 120);
    Respond(absl::OkStatus());
  }
}

TEST(HistoryNeed, FollowsTheSpaceThatIsFree) {
  const auto need = [](std::uint64_t free) {
    return NeedOfHistorySpace({.store_bytes = 100, .free_bytes = free, .low_bytes = 300});
  };
  EXPECT_EQ(need(600), HistoryNeed::kKeepAll);
  EXPECT_EQ(need(590), HistoryNeed::kRetention);
  EXPECT_EQ(need(400), HistoryNeed::kRetention);
  EXPECT_EQ(need(399), HistoryNeed::kUrgent);
  EXPECT_EQ(need(201), HistoryNeed::kUrgent);
  EXPECT_EQ(need(200), HistoryNeed::kRetention) << "no compaction would help";
  const auto beside_low_followers = [](std::uint64_t store) {
    return NeedOfHistorySpace(
        {.store_bytes = store, .low_bytes = 300, .any_disk_is_low = true, .followers_reject_puts = true});
  };
  EXPECT_EQ(beside_low_followers(100), HistoryNeed::kUrgent);
  EXPECT_EQ(beside_low_followers(5), HistoryNeed::kRetention);
}

TEST_F(AutoCompactionTest, AnUrgentNeedShortensTheHistoryStepByStep) {
  constexpr int kHours = 3 * 3600;
  HistoryNeed need = HistoryNeed::kKeepAll;
  AutoCompaction compaction(
      group_, [this] { return current_; }, KeepFor{std::chrono::hours(1)}, start_, [&need] { return need; });
  std::vector<std::int64_t> minutes_kept;
  for (int second = 0; second < kHours + 90; ++second) {
    if (second == kHours + 60) need = HistoryNeed::kUrgent;
    current_ = Revision{second};
    compaction.Step(start_ + seconds(second));
    if (!Proposed()) continue;
    minutes_kept.push_back((second - *Proposed()) / 60);
    Respond(absl::OkStatus());
  }
  EXPECT_EQ(minutes_kept, (std::vector<std::int64_t>{61, 31, 19, 13, 7}));
}

TEST_F(AutoCompactionTest, OnlyTheLeaderProposes) {
  group_.leads = false;
  StepTo(300);
  EXPECT_EQ(Proposed(), std::nullopt);
}

using std::chrono::hours;
using std::chrono::milliseconds;
using std::chrono::minutes;

// Steps a schedule ten times a second. The revision is the number of seconds that have passed since the
// start, so that a compaction tells how old what it leaves is.
class Timeline {
 public:
  explicit Timeline(const Retention& retention) : schedule_(retention, start_) {}

  // Up to `end` after the start. Each compaction as "when: revision"; `succeeds` if it is done.
  std::string To(milliseconds end, bool leads = true, bool succeeds = true) {
    std::string compactions;
    for (; now_ <= end; now_ += milliseconds(100)) {
      const Revision current{std::chrono::duration_cast<seconds>(now_).count()};
      const std::optional<Revision> mark = schedule_.Step(start_ + now_, current, leads);
      if (!mark) continue;
      compactions += fmt::format("{}{}: {}", compactions.empty() ? "" : ", ",
                                 std::chrono::duration_cast<seconds>(now_).count(), mark->value());
      if (succeeds) schedule_.Compacted(*mark);
    }
    return compactions;
  }

 private:
  const CompactionSchedule::Time start_{hours(1000)};
  milliseconds now_{0};
  CompactionSchedule schedule_;
};

TEST(CompactionSchedule, NeverCompactsWhenDisabled) { EXPECT_EQ(Timeline(KeepAll()).To(hours(100)), ""); }

TEST(CompactionSchedule, AnHourOfRetentionCompactsHourly) {
  // In minutes: at 60 what is older than 60, at 120 what was current at 54, since it is noted every six
  // minutes.
  EXPECT_EQ(Timeline(KeepFor{hours(1)}).To(hours(4)), "3600: 0, 7200: 3240, 10800: 6840, 14400: 10440");
}

TEST(CompactionSchedule, LongerRetentionAlsoCompactsHourly) {
  EXPECT_EQ(Timeline(KeepFor{hours(3)}).To(hours(5)), "10800: 0, 14400: 3240, 18000: 6840");
}

TEST(CompactionSchedule, ShortRetentionCompactsOncePerPeriod) {
  EXPECT_EQ(Timeline(KeepFor{seconds(10)}).To(seconds(35)), "10: 0, 20: 9, 30: 19");
}

// Whatever the period: nothing younger goes, and nothing stays that is much older.
TEST(CompactionSchedule, KeepsHistoryYoungerThanThePeriod) {
  for (const std::int64_t period : {1, 7, 60, 100, 3601, 5000, 36'000}) {
    CompactionSchedule schedule(KeepFor{seconds(period)}, CompactionSchedule::Time());
    std::int64_t compacted = 0;
    for (std::int64_t now = 0; now < 5 * period + 4 * 3600; ++now) {
      const auto mark = schedule.Step(CompactionSchedule::Time(seconds(now)), Revision{now}, true);
      if (mark) {
        ASSERT_LE(mark->value(), now - period) << "period " << period;
        compacted = mark->value();
        schedule.Compacted(*mark);
      }
      // A look may come a second late, ten times in a pause.
      ASSERT_LE(now - compacted, period + 2 * std::min<std::int64_t>(period, 3600) + 25)
          << "period " << period;
    }
  }
}

TEST(CompactionSchedule, DoesNotCompactWithoutNewRevisions) {
  CompactionSchedule schedule(KeepFor{seconds(10)}, CompactionSchedule::Time());
  int compactions = 0;
  for (int second = 0; second < 100; ++second) {
    const auto mark = schedule.Step(CompactionSchedule::Time(seconds(second)), Revision{7}, true);
    if (!mark) continue;
    ++compactions;
    schedule.Compacted(*mark);
  }
  EXPECT_EQ(compactions, 1);
}

TEST(CompactionSchedule, RetriesAtTheNextSample) {
  Timeline run(KeepFor{hours(1)});
  EXPECT_EQ(run.To(minutes(61), /*leads=*/true, /*succeeds=*/false), "3600: 0");
  EXPECT_EQ(run.To(minutes(67)), "3960: 0");
}

TEST(CompactionSchedule, ANewLeaderUsesItsEarlierSamples) {
  Timeline run(KeepFor{hours(1)});
  EXPECT_EQ(run.To(minutes(150), /*leads=*/false), "");
  EXPECT_EQ(run.To(minutes(157)), "9360: 5400") << "at the next look, and all but the last 66 minutes";
}

TEST(CompactionSchedule, ARestartDoesNotResetThePeriod) {
  std::int64_t now = 1000;  // Also the revision.
  CompactionSchedule schedule(KeepFor{seconds(100)}, CompactionSchedule::Time(seconds(now)),
                              [&](milliseconds age) { return Revision{now - age / seconds(1)}; });
  std::string compactions;
  for (; now < 1250; ++now) {
    const auto target = schedule.Step(CompactionSchedule::Time(seconds(now)), Revision{now}, true);
    if (!target) continue;
    compactions += fmt::format("{}: {}; ", now, target->value());
    schedule.Compacted(*target);
  }
  EXPECT_EQ(compactions, "1010: 910; 1110: 1000; 1210: 1100; ");
}

TEST(CompactionSchedule, KeepsANumberOfRevisions) {
  Timeline run(KeepRevisions{1000});
  EXPECT_EQ(run.To(minutes(21)), "1200: 200")
      << "it looks every five minutes, and there must be more than that";
  EXPECT_EQ(run.To(minutes(26)), "1500: 500");
}

}  // namespace
}  // namespace cairn::kv::test
