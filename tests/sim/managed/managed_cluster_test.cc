#include <fmt/format.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <set>
#include <string>

#include "tests/sim/scenario.h"

namespace cairn::sim {
namespace {

ScenarioResult RunSelfManaged(std::uint64_t seed) {
  const std::uint64_t founders = 1 + seed % 5;
  fmt::print(stderr, "cairn-sim --self-managed --seed {} --minutes 2 --members {}\n", seed, founders);
  return RunScenario({.seed = seed, .members = founders, .duration = 120 * kSecond, .self_managed = true});
}

TEST(SelfManaged, KeepsInvariantsUnderFaults) {
  int converged = 0;
  for (std::uint64_t seed = 1; seed <= 3; ++seed) converged += RunSelfManaged(seed).has_quorum ? 1 : 0;
  EXPECT_GE(converged, 2);
}

TEST(SelfManaged, KeepsInvariantsUnderFaultsWithMoreSeeds) {
  std::set<std::string> unreached = {"founding: member crashes",
                                     "repeated enrollment",
                                     "a removed member returns",
                                     "duplicate name",
                                     "size 1",
                                     "size 5",
                                     "survivor up",
                                     "survivor down",
                                     "survivor unlisted",
                                     "waits for its volume",
                                     "a copy waits",
                                     "a restored backup is ignored",
                                     "a broken host is delayed",
                                     "a removed host stays out"};
  for (const std::string step :
       {"addition", "admission", "learner", "promotion", "joint change", "transfer", "removal"})
    unreached.insert({step + ": leader crashes", step + ": member crashes"});
  std::uint64_t ended_early = 0;
  std::uint64_t seed = 1;
  // Any change of timing changes which seeds reach the rare situations. About one run in 25 ends early, and
  // fewer seeds would exceed the bound below by chance.
  for (; seed <= 60 || (!unreached.empty() && seed <= 120); ++seed) {
    const ScenarioResult result = RunSelfManaged(seed);
    std::erase_if(unreached, [&](const std::string& each) { return result.reached.contains(each); });
    if (!result.has_quorum) ++ended_early;
  }
  EXPECT_EQ(unreached, std::set<std::string>());
  EXPECT_LE(ended_early, seed / 10);  // Such a run does not test convergence.
}

TEST(SelfManaged, IsDeterministic) {
  const Scenario scenario{.seed = 99, .duration = 60 * kSecond, .self_managed = true};
  EXPECT_EQ(RunScenario(scenario).hash, RunScenario(scenario).hash);
}

}  // namespace
}  // namespace cairn::sim
