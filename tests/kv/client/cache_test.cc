#include "kv/client/cache.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <map>
#include <mutex>

#include "raft/base/rng.h"
#include "raft/base/status.h"
#include "tests/eventually.h"
#include "tests/kv/client/fake_cluster.h"

namespace cairn::kv::client {
namespace {

using std::chrono::milliseconds;
using Values = std::map<std::string, std::string>;

Values ValuesOf(const pb::RangeResponse& list) {
  Values values;
  for (const mvccpb::KeyValue& kv : list.kvs()) values[kv.key()] = kv.value();
  return values;
}

// A cache of "c/", and the keys as its callback has reported them.
struct CacheTest : ::testing::Test {
  void Open() {
    cache = Cache::Open(
                client, "c/",
                {.on_change = [this](auto changes) { Replay(changes); }, .check_interval = milliseconds(20)})
                .value();
  }
  void Replay(std::span<const mvccpb::Event> changes) {
    const std::lock_guard lock(mu);
    for (const mvccpb::Event& change : changes) {
      const auto old = reported.extract(change.kv().key());
      EXPECT_EQ(change.has_prev_kv(), !old.empty());
      EXPECT_EQ(change.prev_kv().value(), old.empty() ? "" : old.mapped());
      if (change.type() == mvccpb::Event::PUT) reported[change.kv().key()] = change.kv().value();
    }
  }
  bool Reaches(const Values& expected) {
    return Eventually([&] {
      const std::lock_guard lock(mu);
      return reported == expected && ValuesOf(cache->List()) == expected;
    });
  }

  testing::FakeCluster cluster{2};
  Client client{cluster.endpoints()};
  std::mutex mu;
  Values reported;
  std::unique_ptr<Cache> cache;
};

TEST_F(CacheTest, HasTheKeysAtOnceAndThenEveryChange) {
  cluster.Put("c/a", "1");
  cluster.Put("other", "1");
  Open();
  EXPECT_EQ(cache->Get("c/a"), "1");
  EXPECT_EQ(cache->Get("other"), std::nullopt);
  EXPECT_EQ(cache->revision(), 3);
  cluster.PutMany({"c/b", "c/c"}, "2");
  ASSERT_TRUE(cache->WaitFor(cluster.Delete("c/a"), std::chrono::seconds(20)).ok());
  EXPECT_EQ(cache->size(), 2U);
  EXPECT_TRUE(Reaches({{"c/b", "2"}, {"c/c", "2"}}));
}

TEST_F(CacheTest, SaysHowStaleItIsDuringAnOutage) {
  cluster.Put("c/a", "1");
  Open();
  cluster.Kill(0);
  cluster.Kill(1);
  const SteadyTime down = std::chrono::steady_clock::now();
  EXPECT_TRUE(Eventually([&] { return !cache->status().ok(); }));
  const auto since_down = [&] { return std::chrono::steady_clock::now() - down; };
  const auto outage = since_down();
  EXPECT_GE(cache->staleness(), outage);
  EXPECT_EQ(cache->Get("c/a"), "1");
  cluster.Restart(1);
  EXPECT_TRUE(Eventually([&] { return cache->status().ok() && cache->staleness() < since_down() - outage; }));
}

TEST_F(CacheTest, IsNotCalledCurrentWhileItsCallbackLagsBehindTheReads) {
  std::atomic<bool> blocks = false;
  const auto block = [&](auto) { blocks.wait(true); };
  cache = Cache::Open(client, "c/", {.on_change = block, .check_interval = milliseconds(1)}).value();
  blocks = true;
  cluster.Put("c/a", "1");
  const SteadyTime written = std::chrono::steady_clock::now();
  const auto reads = [&] { return cluster.calls(0) + cluster.calls(1); };
  const int before = reads();
  EXPECT_TRUE(Eventually([&] { return reads() > before + 5; }));
  const auto age = std::chrono::steady_clock::now() - written;
  EXPECT_GE(cache->staleness(), age);
  blocks = false;
  blocks.notify_all();
  cache.reset();
}

TEST_F(CacheTest, FollowsTheStoreThroughFailoversCompactionsAndNewClusters) {
  Open();
  Rng rng(1);
  Values expected;
  const auto change = [&](std::uint64_t value) {
    const std::string key = fmt::format("c/{}", rng.Below(6));
    if (rng.Chance(1, 3)) {
      cluster.Delete(key);
      expected.erase(key);
    } else {
      cluster.Put(key, expected[key] = std::to_string(value));
    }
  };
  for (std::uint64_t round = 0; round < 12; ++round) {
    for (std::uint64_t i = 0; i < 5; ++i) change(100 * round + i);
    cluster.Kill(round % 2);
    if (round % 3 != 0) cluster.Kill(1 - round % 2);
    if (round % 3 == 1) {
      cluster.StartAnew(round + 1);
      cluster.Compact(0);
      expected.clear();
    }
    for (std::uint64_t i = 5; i < 10; ++i) change(100 * round + i);
    if (round % 3 == 2) cluster.Compact(cluster.revision());
    cluster.Restart(round % 2);
    if (round % 3 != 0) cluster.Restart(1 - round % 2);
    ASSERT_TRUE(Reaches(expected)) << "round " << round;
  }
}

TEST_F(CacheTest, FailsToOpenWithTheErrorOfItsRead) {
  for (const std::size_t node : {0U, 1U})
    cluster.FailWith(node, {grpc::StatusCode::PERMISSION_DENIED, "etcdserver: permission denied"});
  EXPECT_TRUE(absl::IsPermissionDenied(Cache::Open(client, "c/").status()));
}

}  // namespace
}  // namespace cairn::kv::client
