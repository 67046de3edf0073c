// Small random histories, half of them with a response changed: the checker against the definition.

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <string>
#include <utility>
#include <vector>

#include "jepsen/checker/linearizability/linearizable.h"
#include "jepsen/history/key_lines.h"
#include "jepsen/model/simulated_store.h"
#include "raft/base/rng.h"
#include "tests/jepsen/checker/linearizability/all_orders.h"

namespace cairn::jepsen {
namespace {

// CAIRN_RANDOM_HISTORIES=100000 for the long form.
std::uint64_t HistoryCount() {
  const char* const number =
      std::getenv("CAIRN_RANDOM_HISTORIES");  // NOLINT(concurrency-mt-unsafe): one thread.
  return number == nullptr ? 4000 : std::stoull(number);
}

KeyHistory SmallHistory(Rng& rng, bool revisions) {
  KeyHistory history = Simulate({.operations = rng.Between(2, 6),
                                 .clients = static_cast<std::uint32_t>(rng.Between(2, 5)),
                                 .values = static_cast<std::uint32_t>(rng.Between(2, 4)),
                                 .swaps = 25,
                                 .deletes = rng.Chance(1, 2) ? 10U : 0U,
                                 .unknown = rng.Below(5),
                                 .revisions = revisions,
                                 .seed = rng.Next()});
  // Coarse clocks give equal times.
  const auto tick = static_cast<Nanoseconds>(rng.Chance(1, 2) ? 1 : 400);
  for (KeyOperation& operation : history.operations) {
    operation.start /= tick;
    if (operation.end != KeyOperation::kNever) operation.end /= tick;
  }
  return history;
}

void ChangeValue(KeyHistory& history, Rng& rng, KeyOperation& operation) {
  if (operation.call == KeyCall::kGet) {
    operation.value = rng.Chance(1, 5) ? kNoText : history.texts.IdOf(std::to_string(rng.Below(4)));
    if (operation.value == kNoText) operation.mod_revision = 0;
    if (operation.value == kNoText && operation.version > 0) operation.version = 0;
  } else if (operation.call != KeyCall::kPut) {
    operation.applied = !operation.applied;
  }
}

// A response that a faulty store could give. It may happen to be correct.
void ChangeResponse(KeyHistory& history, Rng& rng) {
  KeyOperation& operation = history.operations[rng.Below(history.operations.size())];
  if (!operation.known) return;
  const std::uint64_t dice = rng.Below(operation.revision == 0 ? 2 : 5);
  const std::int64_t step = rng.Chance(1, 2) ? 1 : -1;
  if (dice == 0) {
    ChangeValue(history, rng, operation);
  } else if (dice == 1) {
    const Nanoseconds length = operation.end - operation.start;
    operation.start += length + 1;
    operation.end += length + 1;
  } else if (dice == 2) {
    operation.revision = std::max<std::int64_t>(1, operation.revision + step);
  } else if (operation.mod_revision > 1 && dice == 3) {
    operation.mod_revision += step;
  } else if (operation.version > 1) {
    operation.version += static_cast<std::int32_t>(step);
  }
}

std::string Show(const KeyHistory& history) {
  std::string text;
  for (const KeyOperation& operation : history.operations) {
    text += ToJson(ToOperation(operation, history.texts)) + "\n";
  }
  return text;
}

// What a person is shown has to be impossible without all the rest.
void ExpectWitnessInvalid(const HistoryVerdict& verdict, KeyHistory& history) {
  std::vector<KeyOperation> operations;
  for (const Operation& operation : verdict.operations) {
    operations.push_back(**ParseKeyOperation(ToJson(operation), history.texts));
  }
  EXPECT_FALSE(operations.empty());
  EXPECT_FALSE(testing::AnyOrderFits(operations, history.initial, history.texts))
      << Show(history) << verdict.explanation;
}

// Appends, puts and gets of one key; texts are so short that the same one comes about in several ways.
KeyHistory SmallTexts(Rng& rng) {
  KeyHistory history;
  history.initial = history.texts.IdOf("");
  std::vector<std::pair<std::uint64_t, KeyOperation>> effects;  // With their times.
  const std::uint64_t puts = rng.Below(2);
  for (std::uint64_t count = rng.Between(2, 6); count > 0; --count) {
    KeyOperation operation{
        .start = static_cast<Nanoseconds>(rng.Below(20)), .key = history.texts.IdOf("k"), .known = true};
    const std::uint64_t length = rng.Below(15);
    operation.end = operation.start + static_cast<Nanoseconds>(length);
    if (rng.Chance(1, 2)) {
      operation.call = rng.Chance(puts, 4) ? KeyCall::kPut : KeyCall::kAppend;
      operation.value = history.texts.IdOf(rng.Chance(1, 2) ? "a" : "b");
    }
    effects.emplace_back(static_cast<std::uint64_t>(operation.start) + rng.Below(length + 1), operation);
  }
  std::stable_sort(effects.begin(), effects.end(),
                   [](const auto& a, const auto& b) { return a.first < b.first; });
  std::string text;
  for (auto& [time, operation] : effects) {
    if (operation.call == KeyCall::kGet) operation.value = history.texts.IdOf(text);
    if (operation.call == KeyCall::kPut) text.clear();
    if (operation.call != KeyCall::kGet) text += history.texts.TextOf(operation.value);
    if (operation.call != KeyCall::kGet && rng.Chance(1, 5)) {
      operation.known = false;
      operation.end = KeyOperation::kNever;
    }
    history.operations.push_back(operation);
  }
  return history;
}

void ChangeText(KeyHistory& history, Rng& rng) {
  KeyOperation& operation = history.operations[rng.Below(history.operations.size())];
  if (operation.call != KeyCall::kGet) return;
  std::string text = history.texts.TextOf(operation.value);
  text.insert(rng.Below(text.size() + 1), rng.Chance(1, 2) ? "a" : "b");
  operation.value = history.texts.IdOf(text);
}

// `make` gives a right history, `change` may make it a wrong one.
template <typename Make, typename Change, typename Inspect>
void CompareWithDefinition(std::uint64_t seed, Make make, Change change, Inspect inspect) {
  Rng rng(seed);
  std::uint64_t illegal = 0;
  const std::uint64_t count = HistoryCount();
  for (std::uint64_t i = 0; i < count; ++i) {
    KeyHistory history = make(rng);
    const auto fits = [&history] {
      return testing::AnyOrderFits(history.operations, history.initial, history.texts);
    };
    ASSERT_TRUE(fits()) << "the simulation is wrong, or the definition:\n" << Show(history);
    bool right = true;
    for (int tries = 0; i % 2 == 1 && right && tries < 10; ++tries) {
      change(history, rng);
      right = fits();
    }
    illegal += right ? 0 : 1;
    const HistoryVerdict verdict = CheckLinearizable(history, {});
    ASSERT_EQ(verdict.validity, right ? Validity::kValid : Validity::kInvalid)
        << "history " << i << "\n"
        << Show(history) << verdict.reason << "\n"
        << verdict.explanation;
    if (!right) inspect(verdict, history);
  }
  // Otherwise this would test one verdict only.
  EXPECT_GT(illegal, count / 4);
}

TEST(RandomHistories, ValuesMatchBruteForce) {
  const auto make = [](Rng& rng) { return SmallHistory(rng, /*revisions=*/false); };
  CompareWithDefinition(1, make, ChangeResponse, ExpectWitnessInvalid);
}

TEST(RandomHistories, RevisionsMatchBruteForce) {
  const auto make = [](Rng& rng) { return SmallHistory(rng, /*revisions=*/true); };
  const auto inspect = [](const HistoryVerdict& verdict, KeyHistory&) {
    EXPECT_FALSE(verdict.operations.empty());
  };
  CompareWithDefinition(2, make, ChangeResponse, inspect);
}

TEST(RandomHistories, AppendsMatchBruteForce) {
  const auto inspect = [](const HistoryVerdict& verdict, KeyHistory&) {
    EXPECT_FALSE(verdict.operations.empty());
  };
  CompareWithDefinition(3, SmallTexts, ChangeText, inspect);
}

}  // namespace
}  // namespace cairn::jepsen
