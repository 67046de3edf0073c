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

}  // namespace
}  // namespace cairn::kv
