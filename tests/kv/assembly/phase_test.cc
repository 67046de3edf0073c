#include "kv/assembly/phase.h"

#include <gtest/gtest.h>

#include <array>
#include <random>
#include <string>
#include <vector>

#include "kv/datadir/locked_directory.h"
#include "kv/membership/membership_monitor.h"

namespace cairn::kv::assembly {
namespace {

const absl::Status kFailed = absl::InternalError("failed");
const absl::Status kRemoved = RemovalError("removed");
const absl::Status kDamaged = MarkDamage(absl::DataLossError("a checksum"), /*in_store=*/true);
const absl::Status kReplaced = [] {
  absl::Status status = absl::FailedPreconditionError("another volume");
  status.SetPayload("cairn/storage-replaced", absl::Cord("1"));
  return status;
}();

std::string NameOfPhase(const Phase& phase) {
  constexpr std::array kNames = {"convert", "inspect", "join",  "restore", "start",
                                 "serve",   "repair",  "await", "exit"};
  static_assert(kNames.size() == std::variant_size_v<Phase>);
  const auto* const repairing = std::get_if<Repairing>(&phase);
  return kNames.at(phase.index()) +
         std::string(repairing != nullptr && repairing->if_fails == repair::IfRepairFails::kRetry
                         ? "-until-done"
                         : "");
}

// The phases that follow `phase` if each ends with the next of `outcomes`.
std::string TraceOf(Phase phase, const Facts& facts, const std::vector<Outcome>& outcomes) {
  std::string trace = NameOfPhase(phase);
  for (const Outcome& outcome : outcomes) {
    phase = NextPhase(phase, outcome, facts);
    trace += " " + NameOfPhase(phase);
  }
  return trace;
}

TEST(Phases, OfAnOrdinaryRun) {
  EXPECT_EQ(TraceOf(Converting(), {}, {{}, {}, {}, {}}), "convert inspect start serve exit");
  EXPECT_EQ(TraceOf(Converting(), {}, {{kFailed}}), "convert exit");
  EXPECT_EQ(TraceOf(Serving(), {}, {{kRemoved}}), "serve exit");
}

TEST(Phases, OnlyAFounderRestores) {
  const Facts facts{.self_managed = true, .restores = true};
  EXPECT_EQ(TraceOf(Inspecting(), facts, {{}, {.founds = true}, {}}), "inspect join restore start");
  EXPECT_EQ(TraceOf(Inspecting(), facts, {{}, {.admission = AdmittedMember()}}), "inspect join start");
  EXPECT_EQ(TraceOf(Joining(), facts, {{}}), "join start");
  EXPECT_EQ(TraceOf(Restoring(), facts, {{kFailed}}), "restore exit");
}

TEST(Phases, ARemovedMemberJoinsAgainOnceForEachRun) {
  EXPECT_EQ(TraceOf(Serving(), {.self_managed = true}, {{kRemoved}, {}, {}}), "serve inspect join start");
  EXPECT_EQ(TraceOf(Starting(), {.self_managed = true, .awaits_first_run = true}, {{kRemoved}}),
            "start exit");
  EXPECT_EQ(TraceOf(Starting(), {.self_managed = true, .forces_new_cluster = true}, {{kRemoved}}),
            "start exit");
}

TEST(Phases, AProcessThatLostItsDataStartsNoEmptyMember) {
  EXPECT_EQ(TraceOf(Inspecting(), {}, {{.lost_data = true}}), "inspect await");
  EXPECT_EQ(TraceOf(Inspecting(), {.self_managed = true}, {{.lost_data = true}}), "inspect join");
  EXPECT_EQ(TraceOf(Joining(), {.self_managed = true}, {{kReplaced}, {}}), "join convert inspect");
}

TEST(Phases, ACopyGoesOnOnlyIfItIsForcedOrSetAside) {
  EXPECT_EQ(TraceOf(Inspecting(), {.self_managed = true}, {{kFailed}}), "inspect exit");
  EXPECT_EQ(TraceOf(Inspecting(), {.forces_new_cluster = true}, {{kFailed}}), "inspect start");
  EXPECT_EQ(TraceOf(Inspecting{{kRemoved}}, {.self_managed = true}, {{kFailed}}), "inspect join");
}

TEST(Phases, DamageIsRepairedIfThatIsAllowed) {
  const Facts repairs{.self_repair = true};
  EXPECT_EQ(TraceOf(Starting(), repairs, {{kDamaged}, {}, {}}), "start repair-until-done inspect start");
  EXPECT_EQ(TraceOf(Serving(), repairs, {{.repairable = Damage()}}), "serve repair");
  EXPECT_EQ(TraceOf(Serving(), repairs, {{kDamaged}, {kFailed}}), "serve repair exit");
  EXPECT_EQ(TraceOf(Serving(), {.self_repair = true, .failed_since_repair = true}, {{kDamaged}}),
            "serve repair-until-done");
  EXPECT_EQ(TraceOf(Serving(), {}, {{kDamaged}}), "serve exit");
  EXPECT_EQ(TraceOf(Starting(), {.self_repair = true, .forces_new_cluster = true}, {{kDamaged}}),
            "start exit");
}

// Every phase may fail in every way. The facts change as in cmd/cairnd/run_member.cc.
TEST(Phases, KeepTheirPromisesUnderRandomFailures) {
  const std::array failures = {kFailed, kRemoved, kDamaged, kReplaced, MarkIdentityLost(kFailed)};
  for (unsigned seed = 0; seed < 5000; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 random(seed);
    const auto one_in = [&](unsigned count) { return random() % count == 0; };
    Facts facts{.self_managed = one_in(2),
                .self_repair = one_in(2),
                .restores = one_in(2),
                .forces_new_cluster = one_in(4)};
    for (Phase phase = Converting();
         !std::holds_alternative<Exiting>(phase) && !std::holds_alternative<AwaitingData>(phase);) {
      Outcome outcome{.status = one_in(4) ? failures.at(random() % failures.size()) : absl::OkStatus()};
      outcome.lost_data = std::holds_alternative<Inspecting>(phase) && one_in(8);
      if (outcome.status.ok() && std::holds_alternative<Joining>(phase)) {
        if (one_in(2)) outcome.admission.emplace();
        outcome.founds = !outcome.admission && one_in(2);
      }
      if (facts.self_repair && std::holds_alternative<Serving>(phase) && one_in(2))
        outcome.repairable.emplace();
      const bool started = outcome.status.ok() && std::holds_alternative<Starting>(phase);
      if (started || outcome.admission) {
        facts.forces_new_cluster = false;
        facts.awaits_first_run = !started;
      }

      const Phase next = NextPhase(phase, outcome, facts);
      ASSERT_EQ(std::holds_alternative<Serving>(next), started);
      ASSERT_FALSE(outcome.lost_data && std::holds_alternative<Starting>(next));
      ASSERT_FALSE(std::holds_alternative<Repairing>(next) &&
                   (!facts.self_repair || facts.forces_new_cluster));
      ASSERT_EQ(std::holds_alternative<Restoring>(next), outcome.founds && facts.restores);
      if (const auto* const exiting = std::get_if<Exiting>(&next)) {
        ASSERT_EQ(exiting->reason.ok(), outcome.status.ok());
      }
      phase = next;
    }
  }
}

}  // namespace
}  // namespace cairn::kv::assembly
