// Runs plan.trace, and random facts against the rules of the plan. The commands are those of RunCommand().

#include "kv/store/compaction/plan.h"

#include <absl/strings/str_split.h>
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <array>
#include <map>
#include <string>
#include <vector>

#include "raft/base/rng.h"
#include "tests/raft/core/trace_file.h"
#include "tests/source_root.h"

namespace cairn::kv::compaction {
namespace {

constexpr std::array kStateNames = {"idle", "removing", "scanning", "reclaiming", "sweeping", "merging"};
constexpr std::array kObstacleNames = {"none", "pinned", "busy", "no-space"};

class CompactionPlan : public testing::Test {
 protected:
  // As Compactor::Step(). Returns the state that has made the step.
  State Step(Outcome outcome) {
    if (std::holds_alternative<Idle>(state_)) state_ = Choose(facts_, status_);
    const State before = state_;
    if (std::holds_alternative<Idle>(before)) return before;
    state_ = Advance(state_, outcome, facts_, status_);
    if (std::holds_alternative<Sweeping>(before) && std::holds_alternative<Idle>(state_))
      facts_.reads_skip_dead_rows = false;
    return before;
  }

  // `new` begins again, `set NAME=NUMBER...` changes facts, and `run [OUTCOME]` makes steps until none is
  // due. Reclaiming ends with OUTCOME.
  std::string RunCommand(const std::string& line) {
    const std::vector<std::string> words = absl::StrSplit(line, ' ');
    if (words[0] == "new") {
      facts_ = {.store_bytes = 10'000, .scan_bytes = 1000};
      status_ = {};
    } else if (words[0] == "set") {
      for (const std::string& word : std::span(words).subspan(1))
        Set(word.substr(0, word.find('=')), std::stoll(word.substr(word.find('=') + 1)));
    } else {
      const std::map<std::string, Outcome> outcomes = {{"run", Outcome::kEnded},
                                                       {"pinned", Outcome::kPinned},
                                                       {"busy", Outcome::kEngineIsBusy},
                                                       {"no-space", Outcome::kLacksSpace},
                                                       {"damage", Outcome::kFoundDamage}};
      return Run(outcomes.at(words.back()));
    }
    return "";
  }

  void Set(const std::string& name, std::int64_t value) {
    const std::map<std::string, std::variant<Revision*, std::uint64_t*, bool*>> fields = {
        {"compacted", &facts_.compacted},
        {"awaited", &facts_.awaited},
        {"requests", &facts_.requests},
        {"ticks", &facts_.ticks},
        {"room", &facts_.room.bytes},
        {"low", &facts_.room.disk_is_low},
        {"flushes", &facts_.flushes},
        {"died", &facts_.died_bytes},
        {"slow_reads", &facts_.reads_skip_dead_rows},
        {"dead", &status_.dead_bytes}};
    std::visit([value]<class Field>(Field* field) { *field = static_cast<Field>(value); }, fields.at(name));
  }

  std::string Run(Outcome of_reclaiming) {
    std::vector<std::pair<std::size_t, int>> states;
    while (states.empty() || states.back().first != 0) {
      if (std::holds_alternative<Idle>(state_)) state_ = Choose(facts_, status_);
      const bool reclaims = std::holds_alternative<Reclaiming>(state_) && !status_.damaged;
      const std::size_t state = Step(reclaims ? of_reclaiming : Outcome::kEnded).index();
      if (states.empty() || states.back().first != state) states.emplace_back(state, 0);
      ++states.back().second;
    }
    std::string text;
    for (const auto& [state, steps] : states)
      text +=
          kStateNames.at(state) + (steps > 1 ? fmt::format(" x{}", steps) : "") + (state == 0 ? ": " : ", ");
    return text + fmt::format("done={} scanned={} reclaimed={} served={} obstacle={}{}\n", status_.done,
                              status_.scanned, status_.reclaimed, status_.served,
                              kObstacleNames.at(static_cast<std::size_t>(status_.obstacle)),
                              status_.damaged ? " damaged" : "");
  }

  void Disturb(Rng& rng) {
    if (rng.Chance(1, 10)) facts_.compacted = Revision{facts_.compacted.value() + 2};
    if (rng.Chance(1, 30)) facts_.awaited = facts_.compacted;
    if (rng.Chance(1, 50)) ++facts_.requests;
    if (rng.Chance(1, 3)) ++facts_.ticks;
    if (rng.Chance(1, 10)) ++facts_.flushes;
    if (rng.Chance(1, 20)) facts_.room = {.bytes = rng.Below(20'000), .disk_is_low = rng.Chance(1, 4)};
    if (rng.Chance(1, 10)) facts_.died_bytes = rng.Below(1000);
    if (rng.Chance(1, 10)) status_.dead_bytes = rng.Below(5000);
    if (rng.Chance(1, 30)) facts_.reads_skip_dead_rows = true;
  }

  Facts facts_;
  State state_;
  Status status_;
};

TEST_F(CompactionPlan, MatchesItsTrace) {
  raft::CheckTrace(SourceRoot() + "/tests/kv/store/compaction/plan.trace",
                   [this](const std::string& line) { return RunCommand(line); });
}

// Advance() asserts the invariants.
TEST_F(CompactionPlan, EndsEveryWaitAndComesToRestEvenIfAnObstacleStays) {
  constexpr std::array kOutcomes = {Outcome::kWorked, Outcome::kEnded, Outcome::kPinned,
                                    Outcome::kEngineIsBusy, Outcome::kLacksSpace};
  for (std::uint64_t seed = 1; seed <= 500; ++seed) {
    SCOPED_TRACE(seed);
    Rng rng(seed);
    RunCommand("new");
    for (int step = 0; step < 300; ++step) {
      Disturb(rng);
      const Status before = status_;
      const bool finds_damage = std::holds_alternative<Scanning>(state_) && rng.Chance(1, 500);
      Step(finds_damage ? Outcome::kFoundDamage : kOutcomes[rng.Below(kOutcomes.size())]);
      ASSERT_TRUE(status_.done >= before.done && status_.reclaimed >= before.reclaimed &&
                  status_.served >= before.served);
    }
    Run(kOutcomes[1 + rng.Below(kOutcomes.size() - 1)]);
    ASSERT_EQ(status_.done, facts_.compacted);
    ASSERT_GE(status_.reclaimed, facts_.awaited);
    ASSERT_EQ(status_.served, facts_.requests);
    ASSERT_FALSE(IsCounting(state_, facts_, status_));
  }
}

TEST(ReplacedBytes, NeverUnderestimates) {
  Rng rng(1);
  ReplacedBytes replaced;
  std::vector<std::uint64_t> totals = {0};
  replaced.Add(Revision{0}, 0);
  for (std::int64_t revision = 1; revision <= 3000; ++revision) {
    totals.push_back(totals.back() + rng.Below(100));
    replaced.Add(Revision{revision}, totals.back());
    const std::uint64_t from = rng.Below(totals.size());
    const std::uint64_t to = rng.Between(from, totals.size() - 1);
    const std::uint64_t bound =
        replaced.Between(Revision{static_cast<std::int64_t>(from)}, Revision{static_cast<std::int64_t>(to)});
    ASSERT_GE(bound, totals[to] - totals[from]);
    ASSERT_LE(bound, totals.back());
  }
  EXPECT_EQ(replaced.Between(Revision{2999}, Revision{3000}), totals[3000] - totals[2999]);
  EXPECT_EQ(replaced.Between(kNeverCompacted, Revision{5}), UINT64_MAX);
}

}  // namespace
}  // namespace cairn::kv::compaction
