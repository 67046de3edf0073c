#include "raft/core/write_tracker.h"

#include <gtest/gtest.h>

#include "raft/core/member_config.h"
#include "tests/raft/core/numbered_members.h"

namespace cairn::raft {
namespace {

TEST(WriteTracker, IsDurableUpToTheLastCompletedWrite) {
  WriteTracker writes(Index{3});
  const WriteNumber first = writes.Begin(Index{5});
  const WriteNumber second = writes.Begin(Index{8});
  EXPECT_EQ(writes.durable(), Index{3});
  writes.Persisted(first);
  EXPECT_EQ(writes.durable(), Index{5});
  writes.Persisted(second);
  EXPECT_EQ(writes.durable(), Index{8});
  EXPECT_TRUE(writes.idle());
}

TEST(WriteTracker, ACompletionCoversAllEarlierWrites) {
  WriteTracker writes(Index{0});
  writes.Begin(Index{5});
  writes.Begin(Index{5});  // Term and vote only.
  writes.Persisted(writes.Begin(Index{9}));
  EXPECT_EQ(writes.durable(), Index{9});
}

TEST(WriteTracker, TruncationShortensWritesInFlight) {
  WriteTracker writes(Index{0});
  const WriteNumber old_write = writes.Begin(Index{5});
  writes.InvalidateFrom(Index{3});
  const WriteNumber new_write = writes.Begin(Index{6});
  writes.Persisted(old_write);
  EXPECT_EQ(writes.durable(), Index{2});
  writes.Persisted(new_write);
  EXPECT_EQ(writes.durable(), Index{6});
}

TEST(WriteTracker, TruncationLowersTheDurableIndex) {
  WriteTracker writes(Index{5});
  writes.InvalidateFrom(Index{4});
  EXPECT_EQ(writes.durable(), Index{3});
}

TEST(WriteTracker, LateAndRepeatedCompletionsAreIgnored) {
  WriteTracker writes(Index{0});
  const WriteNumber first = writes.Begin(Index{2});
  writes.Persisted(writes.Begin(Index{4}));
  writes.InvalidateFrom(Index{2});
  writes.Persisted(first);
  writes.Persisted(first);
  EXPECT_EQ(writes.durable(), Index{1});
}

TEST(WriteTracker, ASnapshotOutdatesAllWrites) {
  WriteTracker writes(Index{2});
  const WriteNumber old_write = writes.Begin(Index{12});  // A tail that goes with the rest of the log.
  writes.Restart(Index{9});
  EXPECT_EQ(writes.durable(), Index{9});
  writes.Persisted(old_write);
  EXPECT_EQ(writes.durable(), Index{9});
}

TEST(ConfigHistory, TheLatestAppliesAndTruncationRestoresThePrevious) {
  ConfigHistory history(Index{0}, Voters({1}));
  history.Add(Index{4}, Voters({1, 2}));
  history.Add(Index{7}, Voters({1, 2, 3}));
  EXPECT_EQ(history.current(), Voters({1, 2, 3}));
  EXPECT_EQ(history.At(Index{6}), Voters({1, 2}));
  EXPECT_FALSE(history.Truncate(Index{8}));
  EXPECT_TRUE(history.Truncate(Index{7}));
  EXPECT_EQ(history.current(), Voters({1, 2}));
  EXPECT_TRUE(history.Truncate(Index{2}));
  EXPECT_EQ(history.current(), Voters({1}));
}

TEST(ConfigHistory, AChangeIsInForceFromItsOwnEntryOn) {
  ConfigHistory history(Index{0}, Voters({1}));
  history.Add(Index{4}, Voters({1, 2}));
  EXPECT_EQ(history.At(Index{3}), Voters({1}));
  EXPECT_EQ(history.At(Index{4}), Voters({1, 2}));
  history.CompactTo(Index{3});
  EXPECT_EQ(history.At(Index{3}), Voters({1}));
  history.CompactTo(Index{4});
  EXPECT_EQ(history.At(Index{4}), Voters({1, 2}));
}

TEST(ConfigHistory, CompactionKeepsWhatIsInForceThere) {
  ConfigHistory history(Index{0}, Voters({1}));
  history.Add(Index{4}, Voters({1, 2}));
  history.Add(Index{7}, Voters({1, 2, 3}));
  history.CompactTo(Index{5});
  EXPECT_EQ(history.At(Index{5}), Voters({1, 2}));
  EXPECT_TRUE(history.Truncate(Index{6}));
  EXPECT_EQ(history.current(), Voters({1, 2}));
}

}  // namespace
}  // namespace cairn::raft
