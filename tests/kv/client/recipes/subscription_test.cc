// What the fake cluster lacks: many watches on one stream, progress requests, and reads at a past revision.

#include "kv/client/subscription.h"

#include <atomic>
#include <filesystem>

#include "kv/client/cache.h"
#include "kv/client/transaction.h"
#include "tests/kv/client/recipes/live_fixture.h"

namespace cairn::kv::client::recipes {
namespace {

using Subscriptions = LiveFixture;

std::ptrdiff_t Threads() {
  return std::ranges::distance(std::filesystem::directory_iterator("/proc/self/task"));
}

TEST_F(Subscriptions, ThousandsNeedNoThreadEachAndGetOnlyTheirOwnEvents) {
  constexpr int kCount = 2000;
  const std::ptrdiff_t threads = Threads();
  std::atomic<int> events = 0;
  std::vector<std::unique_ptr<Subscription>> all;
  for (int i = 0; i < kCount; ++i) {
    const std::string key = NumberedKey(name, i);
    const auto count = [key, &events](const pb::WatchResponse& response) {
      for (const mvccpb::Event& event : response.events()) EXPECT_EQ(event.kv().key(), key);
      events += response.events_size();
    };
    all.push_back(Must(Subscription::Open(client, {.watch = {.key = key}, .on_events = count})));
  }
  EXPECT_LT(Threads(), threads + 20);
  all.resize(kCount / 2);
  std::int64_t revision = 0;
  for (int first = 0; first < kCount; first += 100) {
    GuardedWrite write;
    for (int i = first; i < first + 100; ++i) write.ops.push_back(PutOp(NumberedKey(name, i), "v"));
    revision = Must(TryWrite(client, write, {}))->header().revision();
  }
  for (const auto& subscription : all) Must(subscription->WaitFor(revision, 20s));
  EXPECT_TRUE(Eventually([&] { return events == kCount / 2; })) << events;
}

TEST_F(Subscriptions, OneThatEndsLeavesTheOthersRunning) {
  const auto cache = Must(Cache::Open(client, name));
  const std::int64_t old = Must(client.Put(name, "1")).header().revision();
  pb::CompactionRequest compaction;
  compaction.set_revision(Must(client.Put(name, "2")).header().revision());
  Must(client.kv().Compact(compaction));
  std::atomic<std::int64_t> oldest = 0;
  const auto on_end = [&](const absl::Status& end) { oldest = CompactRevisionOf(end); };
  const auto late =
      Must(Subscription::Open(client, {.watch = {.key = name, .start_revision = old}, .on_end = on_end}));
  EXPECT_TRUE(Eventually([&] { return oldest == compaction.revision(); }));
  EXPECT_PRED1(absl::IsOutOfRange, late->WaitFor(compaction.revision(), 20s));
  EXPECT_PRED1(absl::IsInvalidArgument,
               Subscription::Open(client, {.watch = {.key = "b", .range_end = "a"}}).status());
  Must(cache->WaitFor(Must(client.Put(name, "3")).header().revision(), 20s));
  EXPECT_EQ(cache->Get(name), "3");
}

TEST_F(Subscriptions, ACallbackMayDestroyItsSubscription) {
  std::atomic<int> calls = 0;
  std::unique_ptr<Subscription> once;
  SubscriptionOptions options{.watch = {.key = name}};
  options.on_events = [&,
                       owned = std::shared_ptr(Must(Cache::Open(client, name)))](const pb::WatchResponse&) {
    once.reset();
    ++calls;
  };
  const auto other = Must(Subscription::Open(client, {.watch = {.key = name}}));
  once = Must(Subscription::Open(client, std::move(options)));
  Write(PutOp(name, "1"));
  EXPECT_TRUE(Eventually([&] { return calls > 0; }));
  Must(other->WaitFor(Must(client.Put(name, "2")).header().revision(), 20s));
  EXPECT_EQ(calls, 1);
}

TEST_F(Subscriptions, AQuietCacheIsConfirmedWhileOtherKeysChange) {
  const auto cache = Must(Cache::Open(client, name + "/", {.check_interval = 10ms}));
  const std::int64_t revision = Must(client.Put("elsewhere", "v")).header().revision();
  const auto written = std::chrono::steady_clock::now();
  EXPECT_TRUE(Eventually([&] {
    const auto age = std::chrono::steady_clock::now() - written;
    return cache->staleness() < age;
  }));
  EXPECT_GE(cache->revision(), revision);
}

TEST_F(Subscriptions, AWatchFromTheFutureDoesNotKeepACacheBehind) {
  if (!client.maintenance().Version(0).ok()) GTEST_SKIP() << "etcd drops such a stream's progress requests";
  const auto cache = Must(Cache::Open(client, name + "/"));
  const std::int64_t revision = Must(client.Put("elsewhere", "v")).header().revision();
  const auto next = Must(Cache::Open(client, name + "2/"));
  const auto far =
      Must(Subscription::Open(client, {.watch = {.key = name, .start_revision = revision + 100}}));
  const auto confirmed_last = Must(Subscription::Open(client, {.watch = {.key = name}}));
  Must(cache->WaitFor(Must(client.Put("elsewhere", "v")).header().revision(), 20s));
  EXPECT_EQ(far->revision(), revision + 99);
}

TEST_F(Subscriptions, ACacheLoadsManyPagesAtOneRevision) {
  for (int first = 0; first < 3000; first += 100) {
    GuardedWrite write;
    for (int i = first; i < first + 100; ++i) write.ops.push_back(PutOp(NumberedKey(name, i), "v"));
    Must(TryWrite(client, write, {}));
  }
  int keys = 0;
  Must(client.kv().ReadPages(name, PrefixEnd(name), {}, [&](const pb::RangeResponse& page) {
    keys += page.kvs_size();
    return client.Put(NumberedKey(name, 10'000 + keys), "later").status();
  }));
  EXPECT_EQ(keys, 3000);
  EXPECT_EQ(Must(Cache::Open(client, name))->size(), 3002U);
}

TEST_F(Subscriptions, ATransactionChangesAsManyKeysAsTheServerAllows) {
  std::vector<std::string> keys;
  for (int i = 0; i < 128; ++i) keys.push_back(NumberedKey(name, i));
  Must(Transact(client, keys, [&](Transaction& txn) {
    for (const std::string& key : keys) txn.Put(key, txn.Get(key).value_or("first"));
  }));
  EXPECT_EQ(Get(keys.back()).value(), "first");
}

TEST_F(Subscriptions, ATransactionFetchesAtItsRevisionAndStartsAgainIfThatIsCompacted) {
  Write(PutOp(name + "b", "old"));
  std::vector<std::string> seen;
  Must(Transact(client, {name + "a"}, [&](Transaction& txn) -> absl::Status {
    if (seen.size() < 2) {
      pb::CompactionRequest compaction;
      compaction.set_revision(Must(client.Put(name + "b", "new")).header().revision());
      if (seen.size() == 1) Must(client.kv().Compact(compaction));
    }
    const auto value = txn.Fetch(name + "b");
    seen.push_back(value.ok() ? value->value() : "compacted");
    txn.Put(name + "a", seen.back());
    return value.status();
  }));
  EXPECT_THAT(seen, testing::ElementsAre("old", "compacted", "new"));
  EXPECT_EQ(Get(name + "a").value(), "new");
}

}  // namespace
}  // namespace cairn::kv::client::recipes
