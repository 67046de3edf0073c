#include "jepsen/checker/linearizability/revision_search.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <vector>

#include "jepsen/model/simulated_store.h"

namespace cairn::jepsen {
namespace {

Validity Decide(const std::vector<KeyOperation>& operations) {
  RevisionSearch search(operations, kNoText);
  Budget budget(Budget::Clock::now() + std::chrono::minutes(1), std::size_t{1} << 30);
  return search.Run(budget);
}

// One write in ten has an unknown outcome.
std::vector<KeyOperation> ManyClientsOnOneKey(std::uint64_t seed) {
  return Simulate(
             {.operations = 10'000, .clients = 40, .values = 0, .deletes = 10, .unknown = 10, .seed = seed})
      .operations;
}

TEST(RevisionSearch, DecidesManyClientsWithUnknownOutcomes) {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    EXPECT_EQ(Decide(ManyClientsOnOneKey(seed)), Validity::kValid) << "seed " << seed;
  }
}

TEST(RevisionSearch, FindsAWrongVersionAmongManyClients) {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    std::vector<KeyOperation> operations = ManyClientsOnOneKey(seed);
    const auto wrong =
        std::find_if(operations.begin() + 5000, operations.end(), [](const KeyOperation& operation) {
          return operation.call == KeyCall::kGet && operation.known && operation.version > 1;
        });
    ASSERT_NE(wrong, operations.end());
    wrong->version += 1000;
    EXPECT_EQ(Decide(operations), Validity::kInvalid) << "seed " << seed;
  }
}

// Each of the writes could stand before the get, were there a revision for it.
TEST(RevisionSearch, AWriteNeedsARevisionOfItsOwn) {
  constexpr TextId kResponded = 1000;
  std::vector<KeyOperation> operations = {{.start = 0,
                                           .end = 50,
                                           .revision = 2,
                                           .value = kResponded,
                                           .version = 1,
                                           .call = KeyCall::kPut,
                                           .known = true}};
  for (TextId value = 1; value <= 20; ++value) {
    operations.push_back({.start = 0, .value = value, .call = KeyCall::kPut});
    // So that an operation asks for the value.
    operations.push_back({.start = 0,
                          .end = 50,
                          .revision = 2,
                          .value = 2000,
                          .from = value,
                          .call = KeyCall::kCas,
                          .known = true});
  }
  KeyOperation get{.start = 60,
                   .end = 70,
                   .revision = 100,
                   .mod_revision = 2,
                   .value = kResponded,
                   .version = 1,
                   .call = KeyCall::kGet,
                   .known = true};
  operations.push_back(get);
  EXPECT_EQ(Decide(operations), Validity::kValid);
  operations.back().version = 3;
  EXPECT_EQ(Decide(operations), Validity::kInvalid);
}

}  // namespace
}  // namespace cairn::jepsen
