#include "kv/client/watch_cursor.h"

#include <gtest/gtest.h>

namespace cairn::kv::client {
namespace {

pb::WatchResponse Events(std::int64_t header, std::initializer_list<std::int64_t> revisions,
                         bool fragment = false) {
  pb::WatchResponse response;
  response.mutable_header()->set_revision(header);
  response.set_fragment(fragment);
  for (const std::int64_t revision : revisions)
    response.add_events()->mutable_kv()->set_mod_revision(revision);
  return response;
}

std::vector<std::int64_t> Revisions(const absl::StatusOr<std::optional<pb::WatchResponse>>& result) {
  std::vector<std::int64_t> revisions;
  if (!result.ok() || !result->has_value()) return revisions;
  for (const mvccpb::Event& event : (*result)->events()) revisions.push_back(event.kv().mod_revision());
  return revisions;
}

using List = std::vector<std::int64_t>;

TEST(WatchCursor, ResumesAfterTheLastEventNotTheHeader) {
  WatchCursor cursor(5);
  EXPECT_EQ(Revisions(cursor.OnResponse(Events(100, {5, 6, 6}))), (List{5, 6, 6}));
  EXPECT_EQ(cursor.resume_revision(), 7);
}

pb::ResponseHeader HeaderAt(std::int64_t revision, std::uint64_t cluster_id = 0) {
  pb::ResponseHeader header;
  header.set_revision(revision);
  header.set_cluster_id(cluster_id);
  return header;
}

WatchCursor::Origin OriginOf(const std::map<std::uint64_t, std::uint64_t>& incarnations) {
  auto origin = std::make_shared<v1::WatchOrigin>();
  origin->mutable_incarnations()->insert(incarnations.begin(), incarnations.end());
  return origin;
}

TEST(WatchCursor, TellsItsClusterFromOneWithTheSameIds) {
  WatchCursor cursor(0);
  cursor.OnCreated(HeaderAt(5, 1), OriginOf({{1, 10}, {2, 20}}));
  EXPECT_TRUE(cursor.IsOtherCluster(HeaderAt(9, 2), nullptr));
  EXPECT_TRUE(cursor.IsOtherCluster(HeaderAt(9, 1), OriginOf({{2, 21}})));
  EXPECT_FALSE(cursor.IsOtherCluster(HeaderAt(9, 1), OriginOf({{3, 30}, {4, 40}}))) << "all were replaced";
  EXPECT_FALSE(cursor.IsOtherCluster(HeaderAt(9, 0), nullptr)) << "a proxy";
}

TEST(WatchCursor, AResponseNamesNoRevisionBeyondItsEvents) {
  WatchCursor cursor(2);
  pb::WatchResponse behind;
  *behind.mutable_header() = HeaderAt(900);
  behind.add_events()->mutable_kv()->set_mod_revision(3);
  EXPECT_EQ(cursor.OnResponse(behind).value()->header().revision(), 3);
  EXPECT_EQ(cursor.seen_revision(), 900);
}

TEST(WatchCursor, FromNowOnIsFixedByTheFirstConfirmation) {
  WatchCursor cursor(0);
  EXPECT_EQ(cursor.resume_revision(), 0);
  cursor.OnCreated(HeaderAt(41), nullptr);
  EXPECT_EQ(cursor.resume_revision(), 42);
  cursor.OnCreated(HeaderAt(50), nullptr);
  EXPECT_EQ(cursor.resume_revision(), 42);
}

TEST(WatchCursor, ProgressMovesTheStartOfTheNextStream) {
  WatchCursor cursor(5);
  EXPECT_TRUE(cursor.OnResponse(Events(20, {}))->has_value());
  EXPECT_EQ(cursor.resume_revision(), 21);
}

TEST(WatchCursor, DropsProgressOfAMemberThatIsBehind) {
  WatchCursor cursor(5);
  EXPECT_EQ(Revisions(cursor.OnResponse(Events(9, {9}))), (List{9}));
  cursor.OnStreamStart();
  EXPECT_FALSE(cursor.OnResponse(Events(8, {}))->has_value());
  EXPECT_TRUE(cursor.OnResponse(Events(9, {}))->has_value());
}

TEST(WatchCursor, ProgressAheadOfEventsInFlightLosesNothing) {
  WatchCursor cursor(5);
  EXPECT_TRUE(cursor.OnResponse(Events(20, {})).ok());
  EXPECT_EQ(Revisions(cursor.OnResponse(Events(20, {20}))), (List{20}));
  EXPECT_EQ(cursor.resume_revision(), 21);
}

TEST(WatchCursor, DropsAndCountsWhatWasDelivered) {
  WatchCursor cursor(5);
  EXPECT_EQ(Revisions(cursor.OnResponse(Events(6, {5, 6}))), (List{5, 6}));
  cursor.OnStreamStart();
  EXPECT_EQ(Revisions(cursor.OnResponse(Events(7, {6, 7}))), (List{7}));
  EXPECT_FALSE(cursor.OnResponse(Events(7, {7}))->has_value());
  EXPECT_EQ(cursor.repeated_events(), 2);
}

TEST(WatchCursor, JoinsThePiecesOfAResponse) {
  WatchCursor cursor(5);
  EXPECT_FALSE(cursor.OnResponse(Events(6, {5}, true))->has_value());
  EXPECT_FALSE(cursor.OnResponse(Events(6, {5}, true))->has_value());
  EXPECT_EQ(cursor.resume_revision(), 5);
  EXPECT_EQ(Revisions(cursor.OnResponse(Events(6, {6}))), (List{5, 5, 6}));
  EXPECT_EQ(cursor.resume_revision(), 7);
}

TEST(WatchCursor, ForgetsPiecesOfABrokenStream) {
  WatchCursor cursor(5);
  EXPECT_FALSE(cursor.OnResponse(Events(6, {5}, true))->has_value());
  cursor.OnStreamStart();
  EXPECT_EQ(cursor.resume_revision(), 5);
  EXPECT_EQ(Revisions(cursor.OnResponse(Events(6, {5, 6}))), (List{5, 6}));
}

TEST(WatchCursor, EventsOutOfOrderAreAnError) {
  WatchCursor cursor(5);
  EXPECT_TRUE(absl::IsDataLoss(cursor.OnResponse(Events(7, {7, 6})).status()));
}

}  // namespace
}  // namespace cairn::kv::client
