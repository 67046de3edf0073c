#include "kv/store/record_arena.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

namespace cairn::kv {
namespace {

TEST(RecordArena, RecordsOfEverySizeOutliveIt) {
  const auto record = [](std::size_t size) { return std::string(size, static_cast<char>(size)); };
  std::vector<Payload> copies;
  for (RecordArena arena; copies.size() < RecordArena::kSharedBelow;) {
    copies.push_back(arena.Copy(record(copies.size()), copies.size()));
  }
  for (std::size_t size = 0; size < copies.size(); ++size) {
    EXPECT_EQ(copies[size].bytes(), record(size));
    EXPECT_EQ(copies[size].checksum(), size);
  }
}

TEST(RecordArena, AFullBlockIsFreedWithItsLastRecord) {
  RecordArena arena;
  const std::weak_ptr<const void> block = arena.Copy("first", 0).owner();
  Payload second = arena.Copy("second", 0);
  for (int i = 0; i < 100; ++i) arena.Copy(std::string(1000, 'r'), 0);
  EXPECT_FALSE(block.expired());
  second = {};
  EXPECT_TRUE(block.expired());
}

TEST(RecordArena, ObjectsAreAlignedOutliveItAndAreDestroyedOneByOne) {
  const auto held = std::make_shared<int>(1);
  std::vector<std::shared_ptr<std::shared_ptr<int>>> objects;
  {
    RecordArena arena;
    for (std::size_t i = 0; i < 1000; ++i) {
      arena.Copy(std::string(i, 'x'), 0);
      objects.push_back(arena.MakeShared<std::shared_ptr<int>>(held));
    }
  }
  for (; !objects.empty(); objects.pop_back()) {
    ASSERT_EQ(reinterpret_cast<std::uintptr_t>(objects.back().get()) % alignof(std::shared_ptr<int>), 0U);
    ASSERT_EQ(*objects.back(), held);
    ASSERT_EQ(held.use_count(), std::ssize(objects) + 1);
  }
}

}  // namespace
}  // namespace cairn::kv
