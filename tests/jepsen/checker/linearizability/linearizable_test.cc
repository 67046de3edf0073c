#include "jepsen/checker/linearizability/linearizable.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <vector>

#include "jepsen/history/key_lines.h"
#include "jepsen/model/simulated_store.h"

namespace cairn::jepsen {
namespace {

using ::testing::HasSubstr;

// One key, without revisions, as a person would write it down: times, call, value.
class HistoryBuilder {
 public:
  HistoryBuilder& Put(Nanoseconds start, Nanoseconds end, const std::string& value) {
    return Add({.start = start, .end = end, .value = Id(value), .call = KeyCall::kPut, .known = true});
  }
  HistoryBuilder& LostPut(Nanoseconds start, const std::string& value) {
    return Add({.start = start, .value = Id(value), .call = KeyCall::kPut});
  }
  HistoryBuilder& Get(Nanoseconds start, Nanoseconds end, const std::string& value) {
    return Add({.start = start, .end = end, .value = Id(value), .call = KeyCall::kGet, .known = true});
  }
  HistoryBuilder& Cas(Nanoseconds start, Nanoseconds end, const std::string& from, const std::string& value,
                      bool swapped) {
    return Add({.start = start,
                .end = end,
                .value = Id(value),
                .from = Id(from),
                .call = KeyCall::kCas,
                .known = true,
                .applied = swapped});
  }
  HistoryVerdict Check() { return CheckLinearizable(history_, {}); }

 private:
  HistoryBuilder& Add(KeyOperation operation) {
    operation.process = static_cast<std::uint32_t>(history_.operations.size());
    operation.key = Id("k");
    history_.operations.push_back(operation);
    return *this;
  }
  TextId Id(const std::string& text) { return text.empty() ? kNoText : history_.texts.IdOf(text); }

  KeyHistory history_;
};

TEST(Linearizable, AnEmptyHistoryIsValid) { EXPECT_EQ(HistoryBuilder().Check().validity, Validity::kValid); }

TEST(Linearizable, AStaleReadHasAWitnessOfTwoOperations) {
  HistoryBuilder builder;
  for (Nanoseconds time = 0; time < 1000; time += 10) builder.Put(time, time + 5, std::to_string(time % 70));
  builder.Put(1000, 1005, "8").Put(1010, 1015, "9").Get(1020, 1025, "8").Get(1030, 1035, "9");
  const HistoryVerdict verdict = builder.Check();
  EXPECT_EQ(verdict.validity, Validity::kInvalid);
  ASSERT_EQ(verdict.operations.size(), 2U);
  EXPECT_EQ(verdict.operations[0].fields["value"], "9");
  EXPECT_EQ(verdict.operations[1].fields["value"], "8");
  EXPECT_EQ(verdict.operations[1].f, "get");
  EXPECT_EQ(
      verdict.explanation,
      "process 102 (get k: 8) began after process 101 (put k 9) completed, and no operation can have written "
      "8 in between");
}

TEST(Linearizable, OperationsThatTouchInTimeOverlap) {
  EXPECT_EQ(HistoryBuilder().Put(0, 10, "1").Get(10, 20, "").Check().validity, Validity::kValid);
  EXPECT_EQ(HistoryBuilder().Put(0, 10, "1").Get(11, 20, "").Check().validity, Validity::kInvalid);
}

TEST(Linearizable, AWriteOfUnknownOutcomeMayTakeEffectLateOnceOrNever) {
  HistoryBuilder late;
  late.LostPut(0, "1").Put(10, 20, "2").Get(30, 40, "2").Get(50, 60, "1");
  EXPECT_EQ(late.Check().validity, Validity::kValid);
  HistoryBuilder twice;
  twice.LostPut(0, "1").Get(10, 20, "1").Put(30, 40, "2").Get(50, 60, "1");
  EXPECT_EQ(twice.Check().validity, Validity::kInvalid);
  EXPECT_EQ(HistoryBuilder().LostPut(0, "1").Put(10, 20, "2").Get(30, 40, "2").Check().validity,
            Validity::kValid);
  EXPECT_EQ(HistoryBuilder().Get(0, 5, "1").LostPut(10, "1").Check().validity, Validity::kInvalid);
}

TEST(Linearizable, AFailedCasObservedAnotherValue) {
  EXPECT_EQ(HistoryBuilder().Put(0, 5, "1").Cas(10, 20, "1", "2", false).Check().validity,
            Validity::kInvalid);
  EXPECT_EQ(HistoryBuilder().Put(0, 5, "1").Cas(10, 20, "2", "3", false).Check().validity, Validity::kValid);
  EXPECT_EQ(HistoryBuilder().Put(0, 5, "1").Put(10, 20, "2").Cas(10, 20, "1", "3", false).Check().validity,
            Validity::kValid);
}

// The rest have revisions.
HistoryVerdict CheckLines(const std::vector<std::string>& lines) {
  KeyHistory history;
  for (const std::string& line : lines) {
    const absl::StatusOr<std::optional<KeyOperation>> operation = ParseKeyOperation(line, history.texts);
    EXPECT_TRUE(operation.ok()) << operation.status();
    if (operation.ok() && operation->has_value()) history.operations.push_back(**operation);
  }
  return CheckLinearizable(history, {});
}

std::string Put(int process, int start, int end, int revision, int value) {
  return R"({"process":)" + std::to_string(process) + R"(,"f":"put","outcome":"ok","key":"k","start":)" +
         std::to_string(start) + R"(,"end":)" + std::to_string(end) + R"(,"revision":)" +
         std::to_string(revision) + R"(,"value":")" + std::to_string(value) + "\"}";
}

std::string Get(int start, int end, int revision, int value, int version, int mod_revision) {
  return R"({"process":9,"f":"get","outcome":"ok","key":"k","start":)" + std::to_string(start) +
         R"(,"end":)" + std::to_string(end) + R"(,"revision":)" + std::to_string(revision) + R"(,"value":")" +
         std::to_string(value) + R"(","version":)" + std::to_string(version) + R"(,"mod_revision":)" +
         std::to_string(mod_revision) + "}";
}

TEST(Linearizable, ForgedRevisionsAreFoundWhereTheValuesAreRight) {
  EXPECT_EQ(CheckLines({Put(1, 0, 5, 7, 1), Get(10, 15, 7, 1, 1, 7)}).validity, Validity::kValid);
  // Another version, another revision of the write, one that the store has not reached, and one from the
  // past.
  EXPECT_EQ(CheckLines({Put(1, 0, 5, 7, 1), Get(10, 15, 7, 1, 2, 7)}).validity, Validity::kInvalid);
  EXPECT_EQ(CheckLines({Put(1, 0, 5, 7, 1), Get(10, 15, 7, 1, 1, 6)}).validity, Validity::kInvalid);
  EXPECT_EQ(CheckLines({Put(1, 0, 5, 7, 1), Get(10, 15, 7, 1, 1, 8)}).validity, Validity::kInvalid);
  EXPECT_EQ(CheckLines({Put(1, 0, 5, 7, 1), Get(10, 15, 6, 1, 1, 7)}).validity, Validity::kInvalid);
}

TEST(Linearizable, RevisionOrderMustAgreeWithRealTime) {
  const HistoryVerdict verdict = CheckLines({Put(1, 0, 5, 8, 1), Put(2, 10, 15, 7, 2)});
  EXPECT_EQ(verdict.validity, Validity::kInvalid);
  EXPECT_THAT(verdict.reason, HasSubstr("contradicts real-time order"));
  EXPECT_EQ(verdict.operations.size(), 2U);
  EXPECT_EQ(CheckLines({Put(1, 0, 5, 8, 1), Put(2, 3, 15, 8, 2)}).validity, Validity::kInvalid);
}

TEST(Linearizable, AWriteOfUnknownOutcomeExplainsAVersionGap) {
  const std::string lost =
      R"({"process":3,"f":"put","start":1,"end":null,"outcome":"unknown","key":"k","value":"5"})";
  EXPECT_EQ(CheckLines({Put(1, 0, 5, 9, 1), Get(10, 15, 9, 1, 2, 9)}).validity, Validity::kInvalid);
  EXPECT_EQ(CheckLines({lost, Put(1, 0, 5, 9, 1), Get(10, 15, 9, 1, 2, 9)}).validity, Validity::kValid);
  // It happened after the put as well.
  EXPECT_EQ(CheckLines({lost, Put(1, 0, 5, 9, 1), Get(10, 15, 11, 5, 2, 10)}).validity, Validity::kValid);
  EXPECT_EQ(CheckLines({lost, Put(1, 0, 5, 9, 1), Get(10, 15, 11, 5, 3, 10)}).validity, Validity::kInvalid);
}

// Twenty clients on one key, without revisions: what makes searches explode.
TEST(Linearizable, DecidesManyClientsOnOneRegister) {
  SimulatedClients clients{
      .operations = 2000, .clients = 20, .values = 50, .unknown = 200, .revisions = false};
  KeyHistory right = Simulate(clients);
  EXPECT_EQ(CheckLinearizable(right, {}).validity, Validity::kValid);
  clients.stale_read = true;
  KeyHistory wrong = Simulate(clients);
  const HistoryVerdict verdict = CheckLinearizable(wrong, {});
  EXPECT_EQ(verdict.validity, Validity::kInvalid);
  EXPECT_LT(verdict.operations.size(), 100U);
}

// With few values each could have been written by many, and not all states can be kept.
TEST(Linearizable, FindsAnOrderDespiteDiscardedStates) {
  KeyHistory history =
      Simulate({.operations = 1000, .clients = 30, .values = 5, .revisions = false, .seed = 3});
  EXPECT_EQ(CheckLinearizable(history, {}).validity, Validity::kValid);
}

TEST(Linearizable, ATimeoutIsUndecided) {
  KeyHistory history = Simulate({.operations = 20'000, .clients = 20, .revisions = false});
  const HistoryVerdict verdict = CheckLinearizable(history, {.time = std::chrono::milliseconds(0)});
  EXPECT_EQ(verdict.validity, Validity::kUndecided);
  EXPECT_THAT(verdict.reason, HasSubstr("time ran out"));
}

}  // namespace
}  // namespace cairn::jepsen
