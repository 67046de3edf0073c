#include "kv/node/resources/resources.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <optional>
#include <utility>

namespace cairn::kv::node {
namespace {

constexpr char kUnifiedMount[] = "30 25 0:26 / /cg rw,nosuid shared:4 - cgroup2 cgroup2 rw,nsdelegate\n";

CgroupLimits LimitsIn(const std::string& mounts, const std::string& cgroups,
                      std::map<std::string, std::string> files) {
  files["/proc/self/mountinfo"] = mounts;
  files["/proc/self/cgroup"] = cgroups;
  return ReadCgroupLimits([&files](const std::string& path) { return files[path]; });
}

TEST(Cgroup, TakesTheLowestLimitsOfAllAncestors) {
  const auto limits = LimitsIn(kUnifiedMount, "0::/pod/a:b\n",
                               {{"/cg/memory.max", "9000\n"},
                                {"/cg/pod/memory.max", "5000\n"},
                                {"/cg/pod/a:b/memory.max", "max\n"},
                                {"/cg/other/memory.max", "1\n"},
                                {"/cg/pod/cpu.max", "800000 100000\n"},
                                {"/cg/pod/a:b/cpu.max", "250000 100000\n"}});
  EXPECT_EQ(limits, (CgroupLimits{5000, 3}));
}

TEST(Cgroup, ReadsTheRootOfANamespace) {
  EXPECT_EQ(
      LimitsIn(kUnifiedMount, "0::/\n", {{"/cg/memory.high", "70\n"}, {"/cg/cpu.max", "1000 100000\n"}}),
      (CgroupLimits{70, 1}));
  EXPECT_EQ(LimitsIn(kUnifiedMount, "0::/../other\n", {{"/cg/memory.max", "70\n"}}), CgroupLimits());
}

TEST(Cgroup, ReadsVersion1MountedAtTheContainersCgroup) {
  const std::string mounts =
      "1 0 0:1 /docker/abc /my\\040mem ro - cgroup cgroup rw,memory\n"
      "2 0 0:1 /docker/ab /other ro - cgroup cgroup rw,memory\n"
      "3 0 0:2 /docker/abc /cpu ro master:1 - cgroup cgroup rw,cpu,cpuacct\n";
  const std::string cgroups = "4:memory:/docker/abc/in\n3:cpu,cpuacct:/docker/abc\n0::/\n";
  const auto limits = LimitsIn(mounts, cgroups,
                               {{"/my mem/in/memory.limit_in_bytes", "4096\n"},
                                {"/other/memory.limit_in_bytes", "1\n"},
                                {"/cpu/cpu.cfs_quota_us", "200000\n"},
                                {"/cpu/cpu.cfs_period_us", "50000\n"},
                                {"/cpu/in/cpu.cfs_quota_us", "1\n"},
                                {"/cpu/in/cpu.cfs_period_us", "1\n"}});
  EXPECT_EQ(limits, (CgroupLimits{4096, 4}));
  EXPECT_EQ(LimitsIn(mounts, cgroups, {{"/my mem/memory.stat", "rss 1\nhierarchical_memory_limit 77\n"}})
                .memory_bytes,
            77U);
}

TEST(Cgroup, UnlimitedAndMalformedValuesSetNoLimit) {
  for (const char* text :
       {"", "max\n", "max 100000\n", "-1 100000\n", "9223372036854771712\n", "0\n", "5 0\n", "1x"}) {
    EXPECT_EQ(LimitsIn(kUnifiedMount, "0::/\n", {{"/cg/memory.max", text}, {"/cg/cpu.max", text}}),
              CgroupLimits())
        << text;
    EXPECT_EQ(LimitsIn(text, text, {}), CgroupLimits()) << text;
  }
}

TEST(Resources, CoresAreTheLowerOfQuotaAndAffinity) {
  EXPECT_EQ(ChooseResources({}, {.cores = 2}, 64).cores, 2);
  EXPECT_EQ(ChooseResources({}, {.cores = 8}, 4).cores, 4);
  EXPECT_EQ(ChooseResources({}, {}, 4).cores, 4);
}

TEST(Resources, TheCoresFlagOverridesQuotaAndAffinity) {
  Settings settings;
  settings.cores = 8;
  EXPECT_EQ(ChooseResources(settings, {.cores = 2}, 4).cores, 8);
  EXPECT_EQ(ChooseResources(settings, {}, 64).cores, 8);
}

TEST(Resources, TheMemoryLimitBoundsTheCores) {
  Settings settings;
  settings.cores = 128;
  EXPECT_EQ(ChooseResources(settings, {.memory_bytes = 256 << 20}, 2).cores, 4);
  EXPECT_EQ(ChooseResources({}, {.memory_bytes = 1 << 30}, 128).cores, 16);
  EXPECT_EQ(ChooseResources({}, {.memory_bytes = 1 << 20}, 2).cores, 2);
}

TEST(Resources, TheFlagOverridesTheCgroup) {
  const CgroupLimits cgroup{.memory_bytes = 512 << 20};
  Settings settings;
  EXPECT_EQ(ChooseResources(settings, cgroup, 1).memory_bytes, 512U << 20);
  EXPECT_THAT(ChooseResources(settings, cgroup, 1).warnings, testing::IsEmpty());
  settings.memory_limit = 0;
  EXPECT_EQ(ChooseResources(settings, cgroup, 1).memory_bytes, std::nullopt);
  settings.memory_limit = 1 << 30;
  EXPECT_EQ(ChooseResources(settings, cgroup, 1).memory_bytes, 1U << 30);
  EXPECT_THAT(ChooseResources(settings, cgroup, 1).warnings,
              testing::ElementsAre(testing::HasSubstr("only 512 MiB")));
}

TEST(Resources, ASmallCgroupGetsAWarningAndTheSmallestBudgets) {
  const Resources resources = ChooseResources({}, {.memory_bytes = 100 << 20}, 1);
  EXPECT_THAT(resources.warnings, testing::ElementsAre(testing::HasSubstr("allows 100 MiB")));
  EXPECT_EQ(resources.Scale(8, 64), 8U);
}

TEST(Resources, BudgetsGrowWithTheLimitUpToTheirFullSize) {
  EXPECT_EQ(Resources{.memory_bytes = 384 << 20}.Scale(8, 64), 12U);
  EXPECT_EQ(Resources{.memory_bytes = ~std::uint64_t{0}}.Scale(8, 64), 64U);
  EXPECT_EQ(Resources().Scale(8, 64), 64U);
}

constexpr std::uint64_t kGiB = 1 << 30;

// The block cache and the record cache, in MiB.
std::pair<std::size_t, std::size_t> CachesWith(std::optional<std::uint64_t> flag,
                                               const CgroupLimits& cgroup = {}) {
  Settings settings;
  settings.memory_limit = flag;
  kv::StoreOptions options;
  ChooseResources(settings, cgroup, 1).EnlargeCaches(options);
  return {options.block_cache_bytes >> 20, options.record_cache_bytes >> 20};
}

TEST(Resources, CachesGrowWithWhatTheBudgetsLeaveOfTheLimit) {
  EXPECT_THAT(CachesWith(2 * kGiB), testing::Pair(64U, 48U));
  EXPECT_THAT(CachesWith(4 * kGiB), testing::Pair(64U, 48U));
  EXPECT_THAT(CachesWith(8 * kGiB), testing::Pair(1088U, 304U));
  EXPECT_THAT(CachesWith(64 * kGiB), testing::Pair(15424U, 1072U));
}

TEST(Resources, CachesGrowOnlyByTheFlagAndWithinTheCgroup) {
  EXPECT_THAT(CachesWith(std::nullopt), testing::Pair(64U, 48U));
  EXPECT_THAT(CachesWith(0), testing::Pair(64U, 48U));
  EXPECT_THAT(CachesWith(std::nullopt, {.memory_bytes = 64 * kGiB}), testing::Pair(64U, 48U));
  EXPECT_EQ(CachesWith(64 * kGiB, {.memory_bytes = 8 * kGiB}), CachesWith(8 * kGiB));
}

}  // namespace
}  // namespace cairn::kv::node
