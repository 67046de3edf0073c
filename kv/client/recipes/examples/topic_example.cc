// Publishes each change of an order atomically with the change, then consumes the messages in a group.

#include <iostream>

#include "kv/client/recipes/consumer.h"
#include "raft/base/status.h"
#include "run_example.h"

using namespace cairn::kv::client;
using namespace cairn::kv::client::recipes;

absl::Status PublishAndConsume(Client& client) {
  CAIRN_ASSIGN_OR_RETURN(const Topic topic, Topic::Open(client, "example-orders", {.partitions = 4}));
  for (const std::string state : {"placed", "paid"}) {
    etcdserverpb::TxnRequest change;
    *change.add_success() = PutOp("example/orders/17", state);
    CAIRN_RETURN_IF_ERROR(topic.Publish(topic.PartitionOf("17"), {"order 17 " + state}, change).status());
  }

  Consumer consumer(topic, "billing");
  while (true) {
    CAIRN_ASSIGN_OR_RETURN(const auto batch, consumer.Poll({.timeout = std::chrono::milliseconds(200)}));
    if (!batch) return consumer.Leave();
    for (const Message& message : batch->messages) std::cout << "billing got: " << message.value << '\n';
    CAIRN_RETURN_IF_ERROR(consumer.Commit(*batch).status());
  }
}

int main(int argc, char** argv) { return RunExample(argc, argv, PublishAndConsume); }
