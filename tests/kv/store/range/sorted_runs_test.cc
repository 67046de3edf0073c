#include "kv/store/range/sorted_runs.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <tuple>
#include <vector>

#include "raft/base/rng.h"

namespace cairn::kv {
namespace {

// By the number, which may be equal for many, then by the value, then by the place.
std::vector<SortKey> RandomKeys(Rng& rng, std::uint64_t count) {
  std::vector<SortKey> keys;
  for (std::uint64_t place = 0; place < count; ++place) {
    const auto number = static_cast<std::int64_t>(rng.Below(4));
    keys.push_back({.number = number,
                    .value = std::string(rng.Below(60), static_cast<char>('a' + rng.Below(3))),
                    .position = place,
                    .id = {.main = Revision{static_cast<std::int64_t>(place) + 2}, .sub = number}});
  }
  return keys;
}

std::vector<std::uint64_t> PlacesInOrder(std::vector<SortKey> keys, SortDirection direction,
                                         std::size_t limit) {
  std::sort(keys.begin(), keys.end(), [direction](const SortKey& a, const SortKey& b) {
    const auto what = [](const SortKey& key) { return std::tie(key.number, key.value); };
    if (what(a) == what(b)) return a.position < b.position;
    return (what(a) < what(b)) == (direction == SortDirection::kAscending);
  });
  std::vector<std::uint64_t> places;
  for (const SortKey& key : keys) {
    if (limit == 0 || places.size() < limit) places.push_back(key.position);
  }
  return places;
}

class SortedRunsTest : public testing::TestWithParam<std::uint64_t> {};

TEST_P(SortedRunsTest, SortsWithAnyMemoryLimit) {
  Rng rng(GetParam());
  for (const std::size_t memory :
       {std::size_t{1}, std::size_t{1000}, std::size_t{100'000}, std::size_t{10} << 20}) {
    const std::vector<SortKey> keys = RandomKeys(rng, rng.Below(2000));
    const auto direction = rng.Chance(1, 2) ? SortDirection::kAscending : SortDirection::kDescending;
    const std::uint64_t limit = rng.Chance(1, 2) ? 0 : rng.Between(1, 300);
    int files = 0;
    SortedRuns runs({.direction = direction, .limit = limit, .bytes = memory, .open_file = [&files] {
                       ++files;
                       return ScratchFile::Open("", 0);
                     }});
    for (const SortKey& key : keys) ASSERT_TRUE(runs.Add(key).ok());
    KeyBudget budget(100);
    for (absl::StatusOr<bool> done = runs.Finish(budget); !*done; done = runs.Finish(budget))
      budget.Refill(100);
    std::vector<std::uint64_t> places;
    for (const SortKey* key = runs.front(); key != nullptr; key = runs.front()) {
      if (limit > 0 && places.size() == limit) break;  // Each run may have so many.
      places.push_back(key->position);
      EXPECT_EQ(key->id.main.value(), static_cast<std::int64_t>(key->position) + 2);
      ASSERT_TRUE(runs.PopFront().ok());
    }
    EXPECT_EQ(places, PlacesInOrder(keys, direction, limit)) << "seed " << GetParam() << " memory " << memory;
    EXPECT_LE(files, 1);
    if (memory > 1 << 20) {
      EXPECT_EQ(files, 0);
    }
  }
}

INSTANTIATE_TEST_SUITE_P(Seeds, SortedRunsTest, testing::Range<std::uint64_t>(1, 21));

TEST(SortedRuns, ALimitBoundsWhatIsWritten) {
  const ScratchFile* file = nullptr;
  SortedRuns runs({.limit = 1000, .bytes = 10'000, .open_file = [&file] {
                     auto opened = ScratchFile::Open("", 0);
                     file = opened->get();
                     return opened;
                   }});
  Rng rng(1);
  constexpr std::uint64_t kKeys = 200'000;
  for (std::uint64_t place = 0; place < kKeys; ++place) {
    ASSERT_TRUE(runs.Add({.number = static_cast<std::int64_t>(rng.Below(kKeys)), .position = place}).ok());
  }
  ASSERT_NE(file, nullptr);
  EXPECT_LT(file->size(), kKeys * sizeof(SortKey) / 8);
}

TEST(SortedRuns, PropagatesFileErrors) {
  SortedRuns runs({.bytes = 1, .open_file = []() -> absl::StatusOr<std::unique_ptr<ScratchFile>> {
                     return absl::ResourceExhaustedError("full");
                   }});
  ASSERT_TRUE(runs.Add({.position = 1}).ok());
  EXPECT_EQ(runs.Add({.position = 2}).message(), "full");
}

}  // namespace
}  // namespace cairn::kv
