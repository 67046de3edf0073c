#include "cmd/cairn-bench/load/workload.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <cmath>
#include <set>
#include <vector>

namespace cairn::bench {
namespace {

TEST(Workload, KeysAndValuesHaveTheirSizes) {
  std::atomic<std::int64_t> sequence = 0;
  WorkloadGenerator workload({.key_size = 32, .value_size = 256}, 0, sequence);
  EXPECT_EQ(workload.NextKey().size(), 32U);
  EXPECT_EQ(workload.NextValue().size(), 256U);
}

TEST(Workload, ARangeHasAsManyKeysAsAskedFor) {
  std::atomic<std::int64_t> sequence = 0;
  WorkloadGenerator workload({.key_size = 8, .key_space = 1000}, 0, sequence);
  for (int i = 0; i < 10'000; ++i) {
    const WorkloadRange range = workload.NextRange(100);
    EXPECT_EQ(std::stoi(range.end) - std::stoi(range.first), 100);
    EXPECT_LE(std::stoi(range.end), 1000);
  }
}

// How often each of `count` numbers came among `draws`, from the most frequent one on.
std::vector<double> Frequencies(const LoadOptions& options, int draws) {
  std::atomic<std::int64_t> sequence = 0;
  KeyChooser choice(options, sequence);
  Rng rng(7);
  std::vector<double> frequencies(static_cast<std::size_t>(options.key_space));
  for (int i = 0; i < draws; ++i) frequencies.at(static_cast<std::size_t>(choice.Next(rng))) += 1.0 / draws;
  std::ranges::sort(frequencies, std::greater<>());
  return frequencies;
}

class ZipfTest : public ::testing::TestWithParam<double> {};

TEST_P(ZipfTest, FrequencyMatchesRank) {
  const double exponent = GetParam();
  const std::vector<double> frequencies =
      Frequencies({.key_space = 50, .keys = KeyOrder::kZipf, .zipf_exponent = exponent}, 1'000'000);
  double sum = 0;
  for (int k = 1; k <= 50; ++k) sum += std::pow(k, -exponent);
  for (int k = 1; k <= 50; ++k) {
    const double expected = std::pow(k, -exponent) / sum;
    // Five standard deviations of so many draws.
    const double tolerance = 5 * std::sqrt(expected / 1'000'000);
    EXPECT_NEAR(frequencies[static_cast<std::size_t>(k - 1)], expected, tolerance) << "k=" << k;
  }
}

// Below, at and above 1 the curve's area has different forms.
INSTANTIATE_TEST_SUITE_P(Exponents, ZipfTest, ::testing::Values(0.5, 0.99, 1.0, 1.5, 3.0));

TEST(KeyChooser, ScattersPopularKeys) {
  std::atomic<std::int64_t> sequence = 0;
  KeyChooser choice({.key_space = 100'000, .keys = KeyOrder::kZipf, .zipf_exponent = 3}, sequence);
  Rng rng(7);
  std::set<std::int64_t> popular;
  for (int i = 0; i < 1000; ++i) popular.insert(choice.Next(rng));
  for (const std::int64_t key : popular) EXPECT_FALSE(popular.contains(key + 1)) << key;
}

TEST(KeyChooser, UniformKeysAreEquallyPopular) {
  const std::vector<double> frequencies = Frequencies({.key_space = 10}, 100'000);
  EXPECT_NEAR(frequencies.front(), 0.1, 0.005);
  EXPECT_NEAR(frequencies.back(), 0.1, 0.005);
}

// Whichever thread asks, and however often: no key is left out.
TEST(KeyChooser, ThreadsShareSequentialKeys) {
  const LoadOptions options{.key_space = 3, .keys = KeyOrder::kSequential};
  std::atomic<std::int64_t> sequence = 0;
  KeyChooser fast(options, sequence);
  KeyChooser slow(options, sequence);
  Rng rng(7);
  EXPECT_EQ(fast.Next(rng), 0);
  EXPECT_EQ(fast.Next(rng), 1);
  EXPECT_EQ(slow.Next(rng), 2);
  EXPECT_EQ(fast.Next(rng), 0);
}

}  // namespace
}  // namespace cairn::bench
