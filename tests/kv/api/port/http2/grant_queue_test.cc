#include "kv/api/port/http2/grant_queue.h"

#include <gtest/gtest.h>

#include <deque>
#include <string>

namespace cairn::kv::api {
namespace {

TEST(GrantQueue, ConnectionsTakeTurns) {
  GrantQueue queue(/*arriving_bytes=*/10, /*share_bytes=*/100);
  GrantQueue::Share busy(queue);
  GrantQueue::Share quiet(queue);
  std::string order;
  std::deque<GrantQueue::Grant> grants;
  for (const char name : {'a', 'b', 'c', 'Q'})
    grants.emplace_back(name == 'Q' ? quiet : busy, [&order, name] { order += name; }).Request(10);
  EXPECT_EQ(order, "a");
  for (const std::size_t arrived : {0, 1, 3}) grants[arrived].Serve(10);
  EXPECT_EQ(order, "abQc");
}

TEST(GrantQueue, MessageAboveTheLimitsWaitsUntilItIsAlone) {
  GrantQueue queue(/*arriving_bytes=*/10, /*share_bytes=*/10);
  GrantQueue::Share share(queue);
  GrantQueue::Grant served(share, [] {});
  GrantQueue::Grant large(share, [] {});
  served.Serve(1);
  EXPECT_FALSE(large.Request(50));
  served.Release();
  EXPECT_TRUE(large.granted());
  large.Release();
  EXPECT_TRUE(share.relaxed());
}

}  // namespace
}  // namespace cairn::kv::api
