#include <thread>

#include "kv/client/recipes/consumer.h"
#include "tests/kv/client/recipes/live_fixture.h"

namespace cairn::kv::client::recipes {
namespace {

using Topics = LiveFixture;

TEST_F(Topics, ConcurrentPublishersKeepTheirOrder) {
  const Topic topic = Must(Topic::Open(client, name));
  std::vector<std::jthread> threads;
  for (const std::string publisher : {"a", "b", "c"}) {
    threads.emplace_back([&, publisher] {
      for (char n = '0'; n <= '9'; ++n) Must(topic.Publish(0, {publisher + n}));
    });
  }
  threads.clear();
  std::map<char, std::string> seen;
  for (const Message& message : Must(topic.Read(0, 0))) seen[message.value[0]] += message.value[1];
  for (const char publisher : {'a', 'b', 'c'}) EXPECT_EQ(seen[publisher], "0123456789");
}

TEST_F(Topics, PublishesOnlyWithTheCallersTransaction) {
  const Topic topic = Must(Topic::Open(client, name));
  EXPECT_FALSE(Must(topic.Publish(0, {"no"}, FailingEffect())).offset);
  const Published published =
      Must(topic.Publish(0, std::vector<std::string>(Topic::kPublishMax, "yes"), Effect()));
  EXPECT_EQ(published.offset, 0);
  EXPECT_EQ(published.response.responses_size(), 1);
  EXPECT_EQ(published.response.header().revision(), Get(name).create_revision());
  EXPECT_EQ(Must(topic.Offsets(0)).end, Topic::kPublishMax);
}

TEST_F(Topics, ConsumesMessagesThatExceedOneResponse) {
  const Topic topic = Must(Topic::Open(client, name));
  for (int i = 0; i < kLargeValues; ++i) Must(topic.Publish(0, {LargeValue(i)}));
  Consumer consumer(topic, "g");
  for (int next = 0; next < kLargeValues;) {
    const Batch batch = Must(consumer.Poll(long_wait)).value();
    for (const Message& message : batch.messages) EXPECT_TRUE(message.value == LargeValue(next++));
    Must(consumer.Commit(batch));
  }
}

TEST_F(Topics, EvictionIsReportedAndSparesOtherPartitions) {
  const Topic topic = Must(Topic::Open(client, name, {.partitions = 2, .retention = 3}));
  for (const int partition : {0, 0, 0, 1}) Must(topic.Publish(partition, {"x", "y"}));
  EXPECT_EQ(topic.Read(0, 2).status(),
            absl::OutOfRangeError("offset 2 of partition 0 was evicted; the oldest retained is 3"));
  EXPECT_EQ(Must(client.kv().Get(GetPrefixOp("topics/" + name + "/messages/000/").request_range())).count(),
            3);
  Consumer consumer(topic, "g");
  EXPECT_PRED1(absl::IsOutOfRange, consumer.Poll(no_wait).status());
  EXPECT_EQ(Must(consumer.Poll(no_wait)).value().partition, 1);
}

TEST_F(Topics, SkipsEvictedMessagesWhileEvictionContinues) {
  const Topic topic = Must(Topic::Open(client, name, {.retention = 1}));
  for (const char* value : {"0", "1"}) Must(topic.Publish(0, {value}));
  const std::jthread publisher([&](const std::stop_token& stop) {
    for (int n = 2; !stop.stop_requested(); ++n) Must(topic.Publish(0, {std::to_string(n)}));
  });
  Consumer consumer(topic, "g", {.skip_evicted = true});
  std::int64_t next = 0;
  for (int i = 0; i < 20; ++i) {
    const Batch batch = Must(consumer.Poll(long_wait)).value();
    next += batch.skipped;
    EXPECT_EQ(batch.messages.at(0).value, std::to_string(next++));
    Must(consumer.Commit(batch));
  }
}

TEST_F(Topics, ASlowConsumerDelaysNeitherANewMemberNorAnotherGroup) {
  const Topic topic = Must(Topic::Open(client, name, {.partitions = 2}));
  for (const int partition : {0, 1}) Must(topic.Publish(partition, {"m"}));
  Consumer slow(topic, "g"), joiner(topic, "g"), other(topic, "g/other");
  const std::vector<Batch> held = {Must(slow.Poll(no_wait)).value(), Must(slow.Poll(no_wait)).value()};
  for (int i = 0; i < 2; ++i) Must(other.Commit(Must(other.Poll(no_wait)).value()));
  const Batch taken = Must(joiner.Poll(no_wait)).value();
  Must(joiner.Commit(taken, Effect()));
  EXPECT_PRED1(absl::IsAborted, slow.Commit(held[taken.partition], Effect()).status());
  EXPECT_FALSE(Must(joiner.Poll(no_wait)));
  Must(slow.Leave());
  EXPECT_PRED1(absl::IsAborted, slow.Commit(held[1 - taken.partition], Effect()).status());
  EXPECT_EQ(Must(joiner.Poll(no_wait)).value().partition, 1 - taken.partition);
  EXPECT_THAT(joiner.assigned(), testing::ElementsAre(0, 1));
  EXPECT_EQ(Effects(), 1);
}

TEST_F(Topics, ResumesAndReplaysAfterALostLeaseAndACompaction) {
  const Topic topic = Must(Topic::Open(client, name));
  Must(topic.Publish(0, {"a", "b"}));
  Consumer consumer(topic, "g", {.ttl = 600s, .batch_max = 1});
  const Batch batch = Must(consumer.Poll(no_wait)).value();
  pb::CompactionRequest compaction;
  compaction.set_revision(Must(consumer.Commit(batch)).header().revision());
  Must(client.kv().Compact(compaction));
  Must(client.lease().Revoke(Get(batch.fence[0].key()).lease()));
  EXPECT_EQ(Must(consumer.Poll(no_wait)).value().messages.at(0).value, "b");
  Must(consumer.Seek(0, 0));
  EXPECT_EQ(Must(consumer.Poll(no_wait)).value().messages.at(0).value, "a");
}

TEST_F(Topics, RejectsInvalidArguments) {
  const Topic topic = Must(Topic::Open(client, "t/1"));
  EXPECT_PRED1(absl::IsFailedPrecondition, Topic::Open(client, "t/1", {.partitions = 2}).status());
  Must(Topic::Open(client, "t%2F1", {.partitions = 2}));
  for (const absl::Status& status :
       {Topic::Open(client, "").status(), Topic::Open(client, "u", {.partitions = 0}).status(),
        topic.Publish(1, {"m"}).status(), topic.Publish(0, {}).status(), topic.Read(0, -1).status(),
        topic.Read(0, 1).status(), topic.Read(0, INT64_MAX).status(), topic.Read(0, 0, 0).status(),
        Consumer(topic, "g").Commit({}).status()}) {
    EXPECT_PRED1(absl::IsInvalidArgument, status);
  }
  Write(PutOp("topics/t%2F1/state/end/000", "x"));
  EXPECT_PRED1(absl::IsDataLoss, topic.Publish(0, {"m"}).status());
}

}  // namespace

}  // namespace cairn::kv::client::recipes
