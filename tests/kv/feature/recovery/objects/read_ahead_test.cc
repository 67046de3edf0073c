#include "kv/feature/recovery/objects/read_ahead.h"

#include <gtest/gtest.h>

#include <atomic>
#include <latch>

#include "tests/kv/feature/recovery/objects/memory_objects.h"

namespace cairn::kv::recovery {
namespace {

class ReadingAhead : public ::testing::Test {
 protected:
  void SetUp() override {
    objects_.set_read_ahead(3);
    for (const char* name : {"a", "b", "c"}) ASSERT_TRUE(objects_.Put(name, name).ok());
    EXPECT_FALSE(ahead_.MaybeRequest({.name = "a"}));
    for (int i = 0; i < 5; ++i) ASSERT_TRUE(ahead_.Get("a").ok());
  }

  MemoryObjects objects_;
  ReadAhead ahead_{objects_, 100};
};

TEST_F(ReadingAhead, GetsEachObjectOnceAndInParallel) {
  std::latch together(3);
  std::atomic<int> reads = 0;
  objects_.SetFault([&](std::string_view /*operation*/, const std::string& /*name*/) {
    if (++reads <= 3) together.arrive_and_wait();
    return absl::OkStatus();
  });
  for (const char* name : {"a", "b", "a", "c"}) EXPECT_TRUE(ahead_.MaybeRequest({.name = name}));
  EXPECT_FALSE(ahead_.MaybeRequest({.name = "d"}));
  for (const char* name : {"a", "b", "c"}) EXPECT_EQ(ahead_.Get(name).value_or(""), name);
  EXPECT_EQ(reads.load(), 3);
}

TEST_F(ReadingAhead, ReportsAnErrorOnlyForItsObjectAndOnce) {
  for (const char* name : {"skipped", "a", "late"}) EXPECT_TRUE(ahead_.MaybeRequest({.name = name}));
  EXPECT_EQ(ahead_.Get("a").value_or(""), "a");
  EXPECT_TRUE(absl::IsNotFound(ahead_.Get("late").status()));
  ASSERT_TRUE(objects_.Put("late", "").ok());
  EXPECT_TRUE(ahead_.Get("late").ok());
}

TEST_F(ReadingAhead, BoundsTheBytes) {
  EXPECT_TRUE(ahead_.MaybeRequest({.name = "a", .stored_bytes = 20 << 20}));
  EXPECT_FALSE(ahead_.MaybeRequest({.name = "b", .stored_bytes = 20 << 20}));
  EXPECT_EQ(ahead_.Get("c").value_or(""), "c");
  EXPECT_TRUE(ahead_.MaybeRequest({.name = "b", .stored_bytes = 20 << 20}));
}

}  // namespace
}  // namespace cairn::kv::recovery
