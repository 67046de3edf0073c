#include "jepsen/checker/list_append.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <numeric>
#include <random>

#include "tests/jepsen/checker/analysis_matchers.h"

namespace cairn::jepsen::list_append_test {
namespace {

using List = std::vector<std::int64_t>;

ListOp Append(std::string key, std::int64_t element) {
  return {.kind = ListOp::Kind::kAppend, .key = std::move(key), .element = element};
}
ListOp Read(std::string key, List list = {}) {
  return {.kind = ListOp::Kind::kRead, .key = std::move(key), .list = std::move(list)};
}

// All at the same time, so that the clock says nothing.
Call AnyTime(std::int64_t process) { return Ok(process, 0, 100); }

TEST(ListAppend, SerializableTransactionsAreValid) {
  EXPECT_THAT(CheckListAppend(std::vector<ListTransaction>{
                  {AnyTime(1), {Append("x", 1), Read("y", {})}},
                  {AnyTime(2), {Read("x", {1}), Append("y", 1), Append("x", 2)}},
                  {AnyTime(3), {Read("x", {1, 2}), Read("y", {1}), Append("x", 3), Read("x", {1, 2, 3})}},
              }),
              IsLegal());
}

TEST(ListAppend, AnUnknownOutcomeTakesEffectLaterOrNever) {
  EXPECT_THAT(CheckListAppend(std::vector<ListTransaction>{
                  {Unknown(1, 0), {Append("x", 1), Append("y", 1)}},
                  {Unknown(2, 0), {Append("x", 2)}},
                  {Ok(3, 10, 11), {Read("x", {}), Read("y", {})}},
                  {Ok(3, 20, 21), {Read("x", {1}), Read("y", {1})}},
              }),
              IsLegal());
}

TEST(ListAppend, AnUnknownOutcomeIsAtomic) {
  EXPECT_THAT(CheckListAppend(std::vector<ListTransaction>{
                  {Unknown(1, 0), {Append("x", 1), Append("y", 1)}},
                  {Ok(3, 20, 21), {Read("x", {1}), Read("y", {})}},
              }),
              Breaks("G-single", "did not see what"));
}

TEST(ListAppend, G0) {
  EXPECT_THAT(CheckListAppend(std::vector<ListTransaction>{
                  {AnyTime(1), {Append("x", 1), Append("y", 1)}},
                  {AnyTime(2), {Append("x", 2), Append("y", 2)}},
                  {AnyTime(3), {Read("x", {1, 2})}},
                  {AnyTime(4), {Read("y", {2, 1})}},
              }),
              Breaks("G0", "write cycle"));
}

TEST(ListAppend, G1aIsAnAbortedRead) {
  EXPECT_THAT(CheckListAppend(std::vector<ListTransaction>{
                  {Failed(1, 0, 5), {Append("x", 1)}},
                  {AnyTime(2), {Read("x", {1})}},
              }),
              Breaks("G1a", "1 was appended to x by a transaction that was refused"));
}

TEST(ListAppend, G1bIsAnIntermediateRead) {
  EXPECT_THAT(CheckListAppend(std::vector<ListTransaction>{
                  {AnyTime(1), {Append("x", 1), Append("x", 2)}},
                  {AnyTime(2), {Read("x", {1})}},
              }),
              testing::Truly([](const Analysis& analysis) { return analysis.counts().contains("G1b"); }));
}

TEST(ListAppend, G1cIsCircularInformationFlow) {
  EXPECT_THAT(CheckListAppend(std::vector<ListTransaction>{
                  {AnyTime(1), {Append("x", 1), Read("y", {1})}},
                  {AnyTime(2), {Append("y", 1), Read("x", {1})}},
              }),
              Breaks("G1c", "circular information flow"));
}

TEST(ListAppend, GSingleIsReadSkew) {
  EXPECT_THAT(CheckListAppend(std::vector<ListTransaction>{
                  {AnyTime(1), {Append("x", 1), Append("y", 1)}},
                  {AnyTime(2), {Read("x", {1}), Read("y", {})}},
              }),
              Breaks("G-single", "did not see what"));
}

TEST(ListAppend, G2IsWriteSkew) {
  EXPECT_THAT(CheckListAppend(std::vector<ListTransaction>{
                  {AnyTime(1), {Read("x", {}), Append("y", 1)}},
                  {AnyTime(2), {Read("y", {}), Append("x", 1)}},
                  {AnyTime(3), {Read("x", {1}), Read("y", {1})}},
              }),
              Breaks("G2", "anti-dependency cycle"));
}

TEST(ListAppend, AnUnobservedAppendIsALostUpdate) {
  EXPECT_THAT(CheckListAppend(std::vector<ListTransaction>{
                  {AnyTime(1), {Read("x", {}), Append("x", 1)}},
                  {AnyTime(2), {Read("x", {}), Append("x", 2)}},
              }),
              Breaks("G2", "x"));
}

TEST(ListAppend, AStaleReadIsARealTimeAnomaly) {
  const std::vector<ListTransaction> history = {
      {Ok(1, 0, 5), {Append("x", 1)}},
      {Ok(2, 6, 9), {Read("x", {})}},
  };
  EXPECT_THAT(CheckListAppend(history), Breaks("G-single-realtime", "had ended when"));
}

TEST(ListAppend, AppendsFollowRealTimeOrder) {
  EXPECT_THAT(CheckListAppend(std::vector<ListTransaction>{
                  {Ok(1, 0, 5), {Append("x", 1)}},
                  {Ok(2, 6, 9), {Append("x", 2)}},
                  {Ok(3, 0, 99), {Read("x", {2, 1})}},
              }),
              Breaks("G0-realtime", "had ended when"));
}

TEST(ListAppend, ATransactionSeesItsOwnAppends) {
  EXPECT_THAT(CheckListAppend(std::vector<ListTransaction>{{AnyTime(1), {Append("x", 1), Read("x", {})}}}),
              Breaks("internal", "does not follow from"));
  EXPECT_THAT(
      CheckListAppend(std::vector<ListTransaction>{
          {AnyTime(1), {Append("x", 1)}},
          {AnyTime(2), {Read("x", {}), Read("x", {1})}},
      }),
      testing::Truly([](const Analysis& analysis) { return analysis.counts().contains("internal"); }));
}

TEST(ListAppend, ListsOnlyGrow) {
  EXPECT_THAT(CheckListAppend(std::vector<ListTransaction>{
                  {AnyTime(1), {Append("x", 1)}},
                  {AnyTime(2), {Append("x", 2)}},
                  {AnyTime(3), {Read("x", {1, 2})}},
                  {AnyTime(4), {Read("x", {2})}},
              }),
              testing::Truly(
                  [](const Analysis& analysis) { return analysis.counts().contains("incompatible order"); }));
}

TEST(ListAppend, FindsUnknownAndDuplicateElements) {
  EXPECT_THAT(CheckListAppend(std::vector<ListTransaction>{{AnyTime(1), {Read("x", {9})}}}),
              Breaks("unknown element", "nobody appended 9 to x"));
  EXPECT_THAT(CheckListAppend(std::vector<ListTransaction>{{AnyTime(1), {Append("x", 1)}},
                                                           {AnyTime(2), {Read("x", {1, 1})}}}),
              Breaks("duplicate element", "1 is twice in x"));
}

TEST(ListAppend, RevisionsAgreeWithTheLists) {
  std::vector<ListTransaction> history = {
      {Ok(1, 0, 100, 5), {Append("x", 1)}},
      {Ok(2, 0, 100, 6), {Append("x", 2)}},
      {Ok(3, 0, 100, 6), {Read("x", {1, 2})}},
  };
  EXPECT_THAT(CheckListAppend(history), IsLegal());
  history[2].call.revision = 5;
  EXPECT_THAT(CheckListAppend(history), Breaks("revision", "the read of x at revision 5"));
}

// What one transaction does to a store: true if its reads saw just that.
bool Run(const ListTransaction& transaction, std::map<std::string, List>& store) {
  for (const ListOp& op : transaction.ops) {
    if (op.kind == ListOp::Kind::kAppend) {
      store[op.key].push_back(op.element);
    } else if (transaction.call.ok() && store[op.key] != op.list) {
      return false;
    }
  }
  return true;
}

// Tries every order, and every choice of the unknown ones that happened.
bool HasOrder(const std::vector<ListTransaction>& history) {
  std::vector<std::size_t> order(history.size());
  std::iota(order.begin(), order.end(), 0);
  do {
    for (unsigned applied = 0; applied < (1U << history.size()); ++applied) {
      std::map<std::string, List> store;
      std::int64_t now = 0;
      const bool fits = std::all_of(order.begin(), order.end(), [&](std::size_t i) {
        const Call& call = history[i].call;
        if (!call.ok() && (applied >> i & 1U) == 0) return true;
        now = std::max(now, call.start);
        return now <= call.latest() && Run(history[i], store);
      });
      if (fits) return true;
    }
  } while (std::next_permutation(order.begin(), order.end()));
  return false;
}

// Transactions on two keys that took effect in the order of `history`, with the times and outcomes of a real
// run.
std::vector<ListTransaction> RandomHistory(std::mt19937& random) {
  std::vector<ListTransaction> history;
  std::map<std::string, List> store;
  std::int64_t element = 0;
  for (std::int64_t i = 0; i < 4; ++i) {
    const std::int64_t at = 10 * i;
    const std::int64_t start = std::max<std::int64_t>(0, at - static_cast<std::int64_t>(random() % 20));
    const Call call =
        random() % 5 == 0 ? Unknown(i, start) : Ok(i, start, at + static_cast<std::int64_t>(random() % 20));
    ListTransaction transaction{.call = call, .ops = {}};
    for (std::size_t ops = 1 + random() % 3; ops > 0; --ops) {
      const std::string key = random() % 2 == 0 ? "x" : "y";
      if (random() % 2 == 0) {
        transaction.ops.push_back(Append(key, ++element));
        store[key].push_back(element);
      } else {
        transaction.ops.push_back(Read(key, store[key]));
      }
    }
    history.push_back(std::move(transaction));
  }
  return history;
}

TEST(ListAppend, AgreesWithEveryOrderOfRandomHistories) {
  std::mt19937 random(3);
  int broken = 0;
  for (int round = 0; round < 10'000; ++round) {
    std::vector<ListTransaction> history = RandomHistory(random);
    ASSERT_THAT(CheckListAppend(history), IsLegal()) << "round " << round;
    // Shortens one read, or moves an operation's start or end.
    ListTransaction& changed = history[random() % history.size()];
    ListOp& op = changed.ops[random() % changed.ops.size()];
    if (!op.list.empty()) {
      op.list.pop_back();
    } else {
      changed.call.start += 15;
      changed.call.end = std::max(changed.call.end, changed.call.start);
    }
    const bool right = HasOrder(history);
    broken += right ? 0 : 1;
    ASSERT_EQ(CheckListAppend(history).valid(), right) << "round " << round;
  }
  EXPECT_GT(broken, 1000);
}

// A correct store with many clients. Then each of its transactions in turn reads a state that is older than
// it may be.
TEST(ListAppend, FindsOneStaleReadInALongHistory) {
  std::vector<ListTransaction> history;
  std::vector<List> lists(10);
  for (std::int64_t i = 0; i < 20'000; ++i) {
    const std::size_t read = static_cast<std::size_t>(i * 7 % 10);
    const std::size_t append = static_cast<std::size_t>(i * 3 % 10);
    const std::string round = std::to_string(i / 1000) + "/";  // Lists stay short.
    if (i % 1000 == 0) lists.assign(10, {});
    ListTransaction transaction{Ok(i % 8, i * 10, i * 10 + 75),
                                {Read(round + std::to_string(read), lists[read])}};
    transaction.ops.push_back(Append(round + std::to_string(append), i));
    lists[append].push_back(i);
    history.push_back(std::move(transaction));
  }
  ASSERT_THAT(CheckListAppend(history), IsLegal());
  List& list = history[15'555].ops[0].list;
  ASSERT_GT(list.size(), 5U);
  list.resize(list.size() - 5);
  EXPECT_FALSE(CheckListAppend(history).valid());
}

}  // namespace
}  // namespace cairn::jepsen::list_append_test
