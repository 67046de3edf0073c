// The writer, merging, retention and restore under a seeded fault schedule. Every moment restores exactly or
// is rejected, and none within the retention is deleted. CAIRN_STRESS_SEEDS sets the number of seeds.
#include <gtest/gtest.h>

#include "kv/feature/recovery/archive/find_target.h"
#include "kv/feature/recovery/archive/restore.h"
#include "kv/feature/recovery/archive/verify.h"
#include "tests/kv/feature/recovery/archive/simulated_cluster.h"
#include "tests/kv/store/stress/seeds.h"

namespace cairn::kv::recovery::archive {
namespace {

class ArchiveSimulation : public ::testing::TestWithParam<std::uint64_t> {
 protected:
  using State = SimulatedCluster::State;

  void RunFor(std::uint64_t seconds, bool cleanups = true) {
    const bool busy = rng_.Chance(3, 4);
    for (std::uint64_t i = 0; i < seconds; ++i) {
      cluster_.RunSecond(busy);
      if (cleanups && rng_.Chance(1, 10)) cluster_.CleanUpArchive();
      if (rng_.Chance(1, 4)) destination_.DeliverDelayed();
    }
  }

  // The destination works meanwhile: a wrong clock that nothing witnesses cannot be told from a right one.
  void BreakClock() {
    constexpr std::array<std::int64_t, 3> kErrors = {120'000, 600'000, 2'592'000'000};
    const std::size_t member = rng_.Chance(2, 3) ? cluster_.leader() : rng_.Below(3);
    const std::int64_t error = kErrors[rng_.Below(3)];
    cluster_.SetClock(member, rng_.Chance(1, 2) ? error : -error);
    RunFor(rng_.Below(6));
    if (rng_.Chance(1, 2)) cluster_.Restart(member);
    RunFor(rng_.Between(5, 12));
    if (rng_.Chance(1, 3)) cluster_.Elect(rng_.Below(3));
    RunFor(rng_.Below(6));
    cluster_.SetClock(member, 0);
  }

  void BreakDestination() {
    for (int i = 0; i < 3; ++i) {
      destination_.SetFailureRate(rng_.Chance(1, 4) ? 100 : 8);
      RunFor(rng_.Below(12));
      if (rng_.Chance(1, 12)) cluster_.DropHistory();
      if (rng_.Chance(1, 3)) cluster_.Elect(rng_.Below(3));
    }
    destination_.SetFailureRate(0);
    destination_.DeliverDelayed();
  }

  void ReadArchive() {
    catalog_ = *ReadCatalog(objects_);
    ASSERT_EQ(catalog_.histories.size(), 1U) << catalog_.Describe();
    coverage_ = *VerifyHistory(objects_, catalog_.histories[0], IgnoreProgress);
  }

  static bool Covers(const Coverage& coverage, Revision revision) {
    return std::ranges::any_of(coverage.intervals, [&](const Coverage::Interval& each) {
      return each.first.revision() <= revision.value() && revision.value() <= each.last.revision();
    });
  }

  void CheckNothingWasDeleted() {
    const Coverage before = coverage_;
    ASSERT_NO_FATAL_FAILURE(ReadArchive());
    for (const State& state : cluster_.states()) {
      const std::int64_t age = cluster_.now() - state.time;
      if (age > SimulatedCluster::kRetention.count() || !Covers(before, state.revision)) continue;
      ASSERT_TRUE(Covers(coverage_, state.revision)) << "deleted a revision that is " << age << " ms old";
    }
  }

  // Bases come at random, so the first may still be needed. The margin is for the next cleanup.
  void CheckOldBasesExpired() {
    const pb::Manifest& manifest = catalog_.histories[0];
    EXPECT_GT(manifest.age(), (cluster_.now() - SimulatedCluster::kStart) / 2);
    const auto is_old = [&](const pb::Base& base) {
      return manifest.age() - base.age() > SimulatedCluster::kRetention.count() + 200'000;
    };
    std::int64_t old = 0;
    for (const pb::Span& span : manifest.spans()) old += std::ranges::count_if(span.bases(), is_old);
    EXPECT_LE(old, 1) << "a base outlives its retention";
  }

  void CheckStatus() {
    if (destination_.has_damage) return;
    const Coverage listed =
        *VerifyHistory(objects_, catalog_.histories[0], IgnoreProgress, VerifyDepth::kListing);
    EXPECT_EQ(listed.problems, coverage_.problems);
    EXPECT_EQ(listed.ReachesEndOf(catalog_.histories[0]), coverage_.ReachesEndOf(catalog_.histories[0]));
    for (const State& state : cluster_.states())
      ASSERT_LE(Covers(listed, state.revision), Covers(coverage_, state.revision));
  }

  absl::StatusOr<Target> Find(const Moment& moment) {
    return FindTarget(objects_, catalog_, "", moment, WallTime{cluster_.now()}, IgnoreProgress);
  }

  std::optional<Rows> RestoreOnDisk(const Target& target) {
    const test::TempDirectory directory;
    if (!RestoreTarget(objects_, catalog_, target, directory.path(), {.members = test::OneMember()}).ok())
      return std::nullopt;
    test::MemberUnderTest store(directory.path());
    return ContentsOf(store);
  }

  // Mostly replays the records onto the recorded state of a base, which is much faster than onto a store.
  std::optional<Rows> Restore(Target target) {
    if (rng_.Chance(1, 250)) return RestoreOnDisk(target);
    for (const pb::Base* base : BasesFor(target)) {
      if (!VerifyBase(objects_, target.manifest->history(), *base, IgnoreProgress).ok()) continue;
      if (target.time == kUnknownTime) target.index = *FindLastIndex(objects_, target, *base, IgnoreProgress);
      Rows contents = cluster_.StateAt(base->position()).contents;
      const auto apply = [&](const pb::Record& record) {
        const KeyValueView kv = KeyValueOf(record);
        if (!IsRow(record)) {
          contents[std::string(kv.key)] = VersionText(kv.value, kv.mod.value(), kv.lease.value());
          if (kv.version == 0) contents.erase(std::string(kv.key));
        } else if (record.row().empty()) {
          std::erase_if(contents, [](const auto& each) { return each.first.starts_with(kLeaseRowPrefix); });
        } else if (record.row().starts_with(kLeaseRowPrefix)) {
          ApplyRow(record, contents);
        }
        return absl::OkStatus();
      };
      if (ForEachRecord(objects_, target, *base, IgnoreProgress, apply).ok()) return contents;
    }
    return std::nullopt;
  }

  void CheckState(Revision revision, const Rows& contents) {
    ASSERT_TRUE(std::ranges::any_of(
        cluster_.states(),
        [&](const State& state) { return state.revision == revision && state.contents == contents; }))
        << "wrong contents at revision " << revision.value();
  }

  void CheckRevision(Revision revision) {
    const auto target = Find(revision);
    const std::optional<Rows> restored = target.ok() ? Restore(*target) : std::nullopt;
    if (restored && coverage_.problems.empty() && revision.value() < target->span->end().revision()) {
      const auto next = std::ranges::upper_bound(cluster_.states(), revision, {}, &State::revision);
      ASSERT_EQ(*restored, std::prev(next)->contents)
          << "not the last state of revision " << revision.value();
    }
    if (restored) return CheckState(revision, *restored);
    ASSERT_FALSE(Covers(coverage_, revision)) << "verify promises revision " << revision.value();
  }

  // A stamp that is wrong by about the clock tolerance decides, because `history` shows it.
  [[nodiscard]] bool IsWithinTolerance(std::int64_t time) const {
    return std::ranges::any_of(cluster_.states(), [&](const State& state) {
      return std::abs(state.stamp - state.time) <= 20'000 && (state.stamp <= time) != (state.time <= time);
    });
  }

  [[nodiscard]] std::string Around(std::int64_t time) const {
    std::string text = fmt::format("{}; relative to it, now is {}", time, cluster_.now() - time);
    for (const State& state : cluster_.states()) {
      if (std::abs(state.time - time) > 20'000) continue;
      text += fmt::format("\n  revision {} at {}, stamp {}", state.revision, state.time - time,
                          state.stamp == 0 ? "none" : fmt::to_string(state.stamp - time));
    }
    for (const pb::ClockPeriod& period : catalog_.histories[0].periods()) {
      text +=
          fmt::format("\n  period from revision {} at {} to {} at {}", period.first().revision(),
                      period.first().time() - time, period.last().revision(), period.last().time() - time);
    }
    return text;
  }

  void CheckTime(std::int64_t time) {
    const State& truth = *std::prev(std::ranges::upper_bound(cluster_.states(), time, {}, &State::time));
    if (Covers(coverage_, truth.revision)) ++times_held_;
    const auto target = Find(WallTime{time});
    const std::optional<Rows> restored = target.ok() ? Restore(*target) : std::nullopt;
    if (!restored) return;
    ++times_restored_;
    if (IsWithinTolerance(time)) return CheckState(target->revision, *restored);
    ASSERT_EQ(target->revision.value(), truth.revision.value()) << "wrong revision at " << Around(time);
    ASSERT_EQ(*restored, truth.contents) << "wrong leases at " << Around(time);
  }

  void CheckMoments() {
    for (int i = 0; i < 30 && !HasFailure(); ++i) {
      const auto ago = static_cast<std::int64_t>(rng_.Below(i % 2 == 0 ? 90'000 : 600'000));
      CheckTime(std::max(cluster_.now() - ago, SimulatedCluster::kStart) | 1);  // No change has an odd time.
      if (i % 3 == 0) CheckRevision(cluster_.states()[rng_.Below(cluster_.states().size())].revision);
    }
  }

  Rng rng_{GetParam()};
  FaultyDestination destination_{rng_};
  ObjectStore& objects_ = destination_.objects;
  SimulatedCluster cluster_{objects_, rng_};
  Catalog catalog_;
  Coverage coverage_;
  int times_held_ = 0;
  int times_restored_ = 0;
};

TEST_P(ArchiveSimulation, EveryMomentIsExactOrRejectedAndNoneExpiresEarly) {
  const bool losses = GetParam() % 2 == 1;
  RunFor(60);
  for (int round = 0; round < 14 && !HasFailure(); ++round) {
    rng_.Chance(1, 2) ? BreakClock() : BreakDestination();
    // A delayed manifest can hide the last upload until the next one, so this is no measure of deletions.
    const Coverage before = coverage_;
    ASSERT_NO_FATAL_FAILURE(ReadArchive());
    CheckMoments();
    coverage_ = before;
    RunFor(50);
    RunFor(10, /*cleanups=*/false);
    ASSERT_NO_FATAL_FAILURE(CheckNothingWasDeleted());
    if (losses && rng_.Chance(1, 3)) {
      destination_.Lose(rng_.Chance(2, 3) ? "/bases/" : "/changes/");
      ASSERT_NO_FATAL_FAILURE(ReadArchive());
    } else if (losses && coverage_.problems.empty() && rng_.Chance(1, 5)) {
      destination_.LoseFolder(kManifestFolder);
      ASSERT_NO_FATAL_FAILURE(CheckNothingWasDeleted());
      if (rng_.Chance(1, 2)) cluster_.Elect(rng_.Below(3));
      RunFor(40, /*cleanups=*/false);
      ASSERT_NO_FATAL_FAILURE(CheckNothingWasDeleted());
    }
    CheckStatus();
    CheckMoments();
  }
  if (HasFailure()) return;
  EXPECT_GT(times_restored_, times_held_ / 4) << "too many times are rejected";
  if (losses) return;
  EXPECT_TRUE(coverage_.problems.empty());
  CheckOldBasesExpired();
}

TEST_P(ArchiveSimulation, AWriteOnceDestinationHasEveryChange) {
  destination_.write_once = true;
  RunFor(60);
  for (int round = 0; round < 8 && !HasFailure(); ++round) {
    BreakDestination();
    RunFor(60);
    const Revision acknowledged = cluster_.reader().current_revision();
    RunFor(20, /*cleanups=*/false);
    ASSERT_NO_FATAL_FAILURE(CheckNothingWasDeleted());
    ASSERT_GE(EndOf(catalog_.histories[0]).revision(), acknowledged.value());
    EXPECT_EQ(coverage_.problems.size() + catalog_.problems.size(), 0U);
    CheckMoments();
  }
  EXPECT_GT(times_restored_, times_held_ / 4) << "too many times are rejected";
}

INSTANTIATE_TEST_SUITE_P(MoreSeeds, ArchiveSimulation, stress::SeedRange(0, 4));
// These once restored a wrong state next to a short clock period.
INSTANTIATE_TEST_SUITE_P(Regressions, ArchiveSimulation, ::testing::Values(14U, 91U));
INSTANTIATE_TEST_SUITE_P(RegressionsWithMoreSeeds, ArchiveSimulation, ::testing::Values(16U, 200U));

}  // namespace
}  // namespace cairn::kv::recovery::archive
