#include "kv/client/recipes/registry.h"

#include "kv/client/recipes/pickers.h"
#include "tests/kv/client/recipes/live_fixture.h"

namespace cairn::kv::client::recipes {
namespace {

using Registries = LiveFixture;

TEST_F(Registries, SharesKeysAndValuesWithGo) {
  Registry registry(client);
  const auto own = Must(registry.Register("go/web", {.address = "a:1"}));
  EXPECT_EQ(Get("go/web/a:1").value(), R"({"Op":0,"Addr":"a:1","Metadata":null})");
  Write(PutOp("go/web/b/c", R"({"addr":"b:1","Metadata":{"n":9007199254740993,"s":"\u003cé"}})"));
  Write(PutOp("go/web2/other", R"({"Addr":"other:1"})"));
  Write(PutOp("go/web/junk", "{"));
  Write(PutOp("go/web/deep",
              R"({"Addr":"d","Metadata":)" + std::string(100'000, '[') + std::string(100'000, ']') + "}"));
  const Instances expected = {{"a:1", "a:1"}, {"b/c", "b:1", R"({"n":9007199254740993,"s":"<é"})"}};
  EXPECT_EQ(Must(registry.LookupHealthy("go/web")), expected);
}

TEST_F(Registries, ListsInstancesThatExceedOneResponse) {
  for (int i = 0; i < kLargeValues; ++i)
    Write(PutOp(NumberedKey(name + "/", i), R"({"Addr":")" + LargeValue(i) + R"("})"));
  int next = 0;
  for (const Instance& instance : Must(Registry(client).LookupHealthy(name)))
    EXPECT_TRUE(instance.address == LargeValue(next++));
  EXPECT_EQ(next, kLargeValues);
}

TEST_F(Registries, RejectsWhatGoCouldNotRead) {
  const Instances invalid = {
      {}, {"", "\xff"}, {"", "a", "text"}, {"", "a", R"(1,"Addr":"b")"}, {"", "a", "\xef\xbb\xbf{}"}};
  for (const Instance& instance : invalid) {
    EXPECT_PRED1(absl::IsInvalidArgument, Registry(client).Register(name, instance).status());
  }
}

TEST_F(Registries, RegistersAgainUntilDeregistered) {
  const auto view = Must(Registry(client).Watch(name, {.resync_interval = 3600s}));
  const auto own = Must(Registry(client).Register(name, {.address = "a"}, {.ttl = 600s}));
  const std::string key = name + "/a";
  Must(client.lease().Revoke(Get(key).lease()));
  ASSERT_TRUE(Eventually([&] { return Get(key).version() > 0; }));
  Write(DeleteOp(key));
  ASSERT_TRUE(Eventually([&] { return Get(key).version() > 0 && view->instances()->size() == 1; }));
  Must(own->Deregister());
  EXPECT_EQ(Get(key).version(), 0);
  EXPECT_TRUE(Eventually([&] { return view->instances()->empty(); }));
}

TEST_F(Registries, DeregisterKeepsASuccessorWithTheSameId) {
  const auto old = Must(Registry(client).Register(name, {"id", "old"}));
  const auto successor = Must(Registry(client).Register(name, {"id", "new"}));
  Must(old->Deregister());
  EXPECT_EQ(Get(name + "/id").version(), 2);
  EXPECT_EQ(Must(Registry(client).LookupHealthy(name)).at(0).address, "new");
}

TEST(Pickers, RoundRobinCycles) {
  RoundRobinPicker picker;
  for (const char* id : {"a", "b", "c", "a"}) EXPECT_EQ(Must(picker.Pick({{"a"}, {"b"}, {"c"}})).id, id);
  EXPECT_PRED1(absl::IsUnavailable, picker.Pick({}).status());
}

TEST(Pickers, PowerOfTwoAvoidsTheBusyInstance) {
  PowerOfTwoPicker picker(1);
  Must(picker.Pick({{"busy"}}));
  std::set<std::string> picked;
  for (int i = 0; i < 100; ++i) {
    const Instance instance = Must(picker.Pick({{"a"}, {"busy"}, {"c"}}));
    picked.insert(instance.id);
    picker.Done(instance);
  }
  EXPECT_THAT(picked, testing::ElementsAre("a", "c"));
  EXPECT_PRED1(absl::IsUnavailable, picker.Pick({}).status());
}

TEST(Pickers, ConsistentHashMovesKeysOnlyToANewInstance) {
  int moved = 0;
  for (int i = 0; i < 3000; ++i) {
    const Instance after = Must(PickByConsistentHash({{"a"}, {"b"}, {"c"}}, std::to_string(i)));
    if (after == Must(PickByConsistentHash({{"a"}, {"c"}}, std::to_string(i)))) continue;
    EXPECT_EQ(after.id, "b");
    ++moved;
  }
  EXPECT_NEAR(moved, 1000, 100);
  EXPECT_PRED1(absl::IsUnavailable, PickByConsistentHash({}, "k").status());
}

}  // namespace

}  // namespace cairn::kv::client::recipes
