#include "jepsen/checker/watch.h"

#include <gtest/gtest.h>

#include "tests/jepsen/checker/analysis_matchers.h"

namespace cairn::jepsen {
namespace {

// A store with the keys a and b. Revision 2 puts a, 3 puts b, 4 both, 5 deletes a, 6 puts a again, 7 puts b.
class WatchTest : public testing::Test {
 protected:
  WatchTest() {
    Put(2, {{"a", "a2"}});
    Put(3, {{"b", "b3"}});
    Put(4, {{"a", "a4"}, {"b", "b4"}});
    Put(5, {{"a", std::nullopt}});
    Put(6, {{"a", "a6"}});
    Put(7, {{"b", "b7"}});
    history_.watches.push_back(
        {.call = Ok(9, 0, 1, 1), .number = 1, .key = "a", .range_end = "c", .from = 2, .previous = true});
    const KeyState a2{"a2", 2, 2, 1}, b3{"b3", 3, 3, 1}, a4{"a4", 4, 2, 2}, b4{"b4", 4, 3, 2},
        a6{"a6", 6, 6, 1}, b7{"b7", 7, 3, 3};
    Respond({{"a", false, a2}});
    Respond({{"b", false, b3}});
    Respond({{"a", false, a4, a2}, {"b", false, b4, b3}});
    Respond({{"a", true, {.mod_revision = 5}, a4}});
    Respond({{"a", false, a6}});
    Respond({{"b", false, b7, b4}});
  }

  void Put(std::int64_t revision, std::vector<WatchedWrite::Change> changes) {
    history_.writes.push_back(
        {.call = Ok(1, 10 * revision, 10 * revision + 5, revision), .changes = std::move(changes)});
  }
  void Respond(std::vector<WatchEvent> events) {
    const std::int64_t revision = events.back().state.mod_revision;
    watch().responses.push_back(
        {.call = Ok(9, 10 * revision, 10 * revision + 9, revision), .events = std::move(events)});
  }
  void Progress(std::size_t after, std::int64_t revision) {
    watch().responses.insert(watch().responses.begin() + static_cast<std::ptrdiff_t>(after),
                             {.call = Ok(9, 10 * revision, 10 * revision + 9, revision)});
  }

  Watch& watch() { return history_.watches.front(); }
  std::vector<WatchResponse>& responses() { return watch().responses; }
  WatchEvent& Event(std::size_t response, std::size_t event = 0) {
    return responses()[response].events[event];
  }
  Analysis Check() const { return CheckWatches(history_); }

  WatchHistory history_;
};

TEST_F(WatchTest, AllEventsInOrderAreValid) {
  Progress(6, 8);
  EXPECT_THAT(Check(), IsLegal());
}

TEST_F(WatchTest, AWatchBeginsAtItsStartRevision) {
  watch().from = 5;
  responses().erase(responses().begin(), responses().begin() + 3);
  EXPECT_THAT(Check(), IsLegal());
  watch().from = 0;
  watch().call.revision = 4;
  EXPECT_THAT(Check(), IsLegal());
}

// Issue 15271 of etcd: after a partition a watch went back in time.
TEST_F(WatchTest, RevisionsDoNotGoBack) {
  std::swap(responses()[0], responses()[1]);
  EXPECT_THAT(Check(), Breaks("ordered", "the put of a at revision 2 came after events of revision 3"));
}

// Issues 18089 and 19179 of etcd, and only there: of the store that has them nothing else is excused.
TEST_F(WatchTest, AKnownBugToleratesAMissedDeleteAtTheCompactRevision) {
  responses().erase(responses().begin() + 3);
  history_.compactions.push_back({.call = Ok(2, 51, 52, 7), .revision = 5});
  EXPECT_THAT(Check(), Breaks("complete", "the deletion of a at revision 5 did not come"));
  history_.compactions.front().hides_deletions = true;
  EXPECT_THAT(Check(), IsLegal());
  EXPECT_EQ(Check().tolerated().size(), 1U);
  history_.compactions.front().revision = 4;
  EXPECT_THAT(Check(), Breaks("complete", "the deletion of a at revision 5 did not come"));
}

// Issue 15220 of etcd.
TEST_F(WatchTest, AKnownBugToleratesEarlyProgress) {
  Progress(3, 6);
  EXPECT_THAT(Check(), Breaks("bookmarks", "after progress to revision 6 was reported"));
  history_.watches.front().tolerated.progress_ahead_of_events = true;
  EXPECT_THAT(Check(), IsLegal());
  EXPECT_EQ(Check().tolerated().size(), 1U);
  // What came before another event is still missed.
  responses().erase(responses().begin() + 4);
  EXPECT_THAT(Check(), Breaks("complete", "the deletion of a at revision 5 did not come"));
}

TEST_F(WatchTest, ProgressIsNotBelowADeliveredEvent) {
  Progress(3, 4);
  EXPECT_THAT(Check(), IsLegal());
  Progress(3, 3);
  EXPECT_THAT(Check(), Breaks("progress", "revision 3 was reported after an event of revision 4"));
  history_.watches.front().tolerated.progress_behind_events = true;
  EXPECT_THAT(Check(), IsLegal());
}

TEST_F(WatchTest, ProgressIsNotBelowAnEarlierNotification) {
  Progress(6, 9);
  Progress(7, 8);
  EXPECT_THAT(Check(), Breaks("progress", "revision 8 was reported after a response of revision 9"));
}

TEST_F(WatchTest, ProgressIsNotBelowTheRevisionAtCreation) {
  watch().call.revision = 9;
  Progress(6, 8);
  EXPECT_THAT(Check(), Breaks("progress", "after a response of revision 9"));
}

TEST_F(WatchTest, AReplayedEventIsReportedAsSuch) {
  responses().push_back(responses()[1]);
  EXPECT_THAT(Check(), Breaks("ordered", "and had come before"));
}

// Issue 17247 of etcd.
TEST_F(WatchTest, NoEventComesTwice) {
  responses().push_back(responses().back());
  EXPECT_THAT(Check(), Breaks("unique", "the put of b at revision 7 came twice"));
}

TEST_F(WatchTest, ARevisionIsDeliveredAtomically) {
  const WatchEvent last = Event(2, 1);
  responses()[2].events.pop_back();
  EXPECT_THAT(Check(), Breaks("atomic", "the put of b at revision 4 did not come with the other events"));
  responses().insert(responses().begin() + 3, {.call = responses()[2].call, .events = {last}});
  EXPECT_THAT(Check(), Breaks("atomic", "came after the response with the other events of that revision"));
}

// Issue 17529 of etcd: a stream that starved lost events.
TEST_F(WatchTest, NoEventIsLeftOut) {
  responses().erase(responses().begin() + 3);
  EXPECT_THAT(Check(),
              Breaks("complete", "the deletion of a at revision 5 did not come, and one of revision 6 did"));
}

TEST_F(WatchTest, TheLastEventsMustArriveBeforeTheTimeout) {
  responses().pop_back();
  EXPECT_THAT(Check(), IsLegal());  // It may have been on its way.
  watch().required_revision = 7;
  EXPECT_THAT(Check(), Breaks("complete", "never came, although the cluster was healthy"));
}

// Issue 18089 of etcd: a watch from a revision that deletes, after a compaction at it, was not told of the
// deletion.
TEST_F(WatchTest, ADeleteAtTheCompactRevisionIsDelivered) {
  history_.compactions.push_back({.call = Ok(1, 80, 81), .revision = 5});
  watch().from = 5;
  responses().erase(responses().begin(), responses().begin() + 4);
  EXPECT_THAT(
      Check(),
      Breaks("resumable", "the deletion of a at revision 5 did not come; the first event was of revision 6"));
}

// Issue 20221 of etcd: a watch of a future revision was shown old events.
TEST_F(WatchTest, AFutureWatchGetsNoEarlierEvents) {
  watch().from = 6;
  responses().erase(responses().begin(), responses().begin() + 3);
  EXPECT_THAT(Check(),
              Breaks("resumable", "the deletion of a at revision 5, from before its start revision"));
}

TEST_F(WatchTest, OnlyCompactionEndsAWatch) {
  responses().resize(3);
  responses().push_back({.call = Ok(9, 90, 95), .canceled = true, .compact_revision = 7});
  EXPECT_THAT(Check(), Breaks("resumable", "its next revision was not compacted: 5"));
  history_.compactions.push_back({.call = Ok(1, 80, 81), .revision = 7});
  EXPECT_THAT(Check(), IsLegal());
}

// Issue 15220 of etcd: a progress mark ahead of its stream.
TEST_F(WatchTest, ProgressIsReportedAfterTheEvents) {
  Progress(3, 6);
  EXPECT_THAT(Check(),
              Breaks("bookmarks", "the deletion of a at revision 5 came after progress to revision 6"));
  responses().resize(4);
  EXPECT_THAT(Check(), Breaks("bookmarks", "never came, and progress to revision 6 was reported"));
}

TEST_F(WatchTest, ThePreviousValueIsTheOneBefore) {
  Event(5).previous->value = "b3";
  EXPECT_THAT(Check(), Breaks("previous value", "came with b3"));
  Event(5).previous.reset();
  EXPECT_THAT(Check(), Breaks("previous value", "came without b4"));
  history_.compactions.push_back({.call = Ok(1, 75, 76), .revision = 7});
  EXPECT_THAT(Check(), IsLegal());  // It may be gone.
}

TEST_F(WatchTest, ANewKeyHasNoPreviousValue) {
  Event(4).previous = KeyState{"a4", 4, 2, 2};
  EXPECT_THAT(Check(), Breaks("previous value", "instead of nothing"));
}

TEST_F(WatchTest, CreatesAreDistinguishedFromUpdates) {
  Event(5).state.create_revision = 7;
  EXPECT_THAT(Check(), Breaks("is-create", "is reported as that of a new key"));
  Event(5).state.create_revision = 3;
  Event(4).state.create_revision = 2;
  EXPECT_THAT(Check(), Breaks("is-create", "is reported as that of an old key"));
}

TEST_F(WatchTest, EventsMatchTheRangeAndFilters) {
  watch().deletes = false;
  EXPECT_THAT(Check(), Breaks("filters", "the deletion of a at revision 5, outside its range or filter"));
  responses().erase(responses().begin() + 3);
  EXPECT_THAT(Check(), IsLegal());
  watch().range_end = "";
  EXPECT_THAT(Check(), Breaks("filters", "the put of b at revision 3"));
}

TEST_F(WatchTest, EventsHaveTheWrittenValue) {
  Event(5).state.value = "b8";
  EXPECT_THAT(Check(), Breaks("content", "b was set to b8 at revision 7, and it was set to b7"));
}

TEST_F(WatchTest, EventsHaveTheRevisionOfTheirWrite) {
  history_.writes.back().call.revision = 8;
  watch().required_revision = 0;
  EXPECT_THAT(Check(), Breaks("content", "the write returned revision 8"));
}

TEST_F(WatchTest, AFailedWriteHasNoEvent) {
  history_.writes.back().call.outcome = CallOutcome::kFail;
  EXPECT_THAT(Check(), Breaks("content", "that write had been refused"));
}

TEST_F(WatchTest, AWriteOfUnknownOutcomeMayHaveAnEvent) {
  for (WatchedWrite& write : history_.writes) write.call.outcome = CallOutcome::kUnknown;
  EXPECT_THAT(Check(), IsLegal());
  history_.writes.push_back({.call = Unknown(3, 40), .changes = {{"a", "a5"}}});
  EXPECT_THAT(Check(), IsLegal());
}

TEST_F(WatchTest, AVersionGapRevealsAMissingEvent) {
  // The write of b4 is unconfirmed, but b7 is the third version.
  history_.writes[2].call.outcome = CallOutcome::kUnknown;
  responses()[2].events.pop_back();
  EXPECT_THAT(Check(), Breaks("complete", "b has version 3 and create revision 3 at revision 7"));
}

}  // namespace
}  // namespace cairn::jepsen
