#include "raft/replica/snapshot_transfers.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/raft/replica/one_replica.h"

namespace cairn::raft {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

constexpr NodeId kTo{2};

// A leader that has begun to send one snapshot, of index 20.
class OutgoingSnapshotsTest : public ::testing::Test {
 protected:
  OutgoingSnapshotsTest() {
    for (std::uint64_t index = 1; index <= 40; ++index) log_.Committed(CommandEntry(Term{5}, Index{index}));
    sender_.Request(kTo, Term{5}, Index{20}, 1);
  }

  static PeerStatus Peer(PeerStatus::State state, Index match) {
    return {.id = kTo,
            .state = state,
            .match = match,
            .next = Next(match),
            .recently_active = true,
            .lost_acknowledged = false};
  }

  RecordingPeers peers_;
  LogRetention log_{OneReplica::SmallOptions(), OneReplica::Fresh({NodeId{1}, kTo, NodeId{3}})};
  OutgoingSnapshots sender_{peers_, log_, 10};
};

TEST_F(OutgoingSnapshotsTest, StoppingCancelsOnceAndWaitsForTheResponse) {
  sender_.Stop();
  sender_.Stop();
  EXPECT_THAT(peers_.cancelled, ElementsAre(kTo));
  EXPECT_THAT(log_.pins(), IsEmpty());
  EXPECT_FALSE(sender_.idle());
  sender_.Ended(kTo, OutgoingSnapshots::Outcome::kFailed, 5);
  EXPECT_TRUE(sender_.idle());
}

TEST_F(OutgoingSnapshotsTest, StoppingForgetsWhatIsNotInFlight) {
  sender_.Ended(kTo, OutgoingSnapshots::Outcome::kReceived, 5);
  EXPECT_FALSE(sender_.idle());  // Catching up.
  sender_.Stop();
  EXPECT_THAT(peers_.cancelled, IsEmpty());
  EXPECT_TRUE(sender_.idle());
}

TEST_F(OutgoingSnapshotsTest, ANewTermWaitsForTheOldTransfer) {
  sender_.Stop();
  sender_.Request(kTo, Term{7}, Index{30}, 10);
  sender_.Tick({Peer(PeerStatus::State::kSnapshot, Index{0})}, Term{7}, Index{30}, 11);
  EXPECT_THAT(peers_.snapshots, ElementsAre(kTo));
  EXPECT_THAT(log_.pins(), IsEmpty());

  sender_.Ended(kTo, OutgoingSnapshots::Outcome::kFailed,
                12);  // Of the old lead: neither a failure of this one's nor its pin's end.
  sender_.Request(kTo, Term{7}, Index{30}, 13);
  EXPECT_THAT(peers_.snapshots, ElementsAre(kTo, kTo));
  EXPECT_THAT(log_.pins(), ElementsAre(std::pair(kTo, Index{30})));
}

TEST_F(OutgoingSnapshotsTest, ToAMemberThatIsRemovedIsCancelledOnce) {
  sender_.Tick({}, Term{5}, Index{20}, 2);
  sender_.Tick({}, Term{5}, Index{20}, 3);
  EXPECT_THAT(peers_.cancelled, ElementsAre(kTo));
  EXPECT_THAT(log_.pins(), IsEmpty());
  EXPECT_FALSE(sender_.idle());

  // Added again meanwhile.
  sender_.Request(kTo, Term{5}, Index{30}, 4);
  sender_.Tick({Peer(PeerStatus::State::kSnapshot, Index{0})}, Term{5}, Index{30}, 5);
  EXPECT_THAT(peers_.snapshots, ElementsAre(kTo));
  sender_.Ended(kTo, OutgoingSnapshots::Outcome::kReceived, 6);
  EXPECT_TRUE(sender_.idle());
}

TEST_F(OutgoingSnapshotsTest, ToAMemberThatIsRemovedIsForgottenIfItHasEnded) {
  sender_.Ended(kTo, OutgoingSnapshots::Outcome::kFailed, 2);
  sender_.Tick({}, Term{5}, Index{20}, 3);
  EXPECT_THAT(peers_.cancelled, IsEmpty());
  EXPECT_TRUE(sender_.idle());
}

// The state was flushed again during the transfer. Or the receiver would need the next snapshot at once.
TEST_F(OutgoingSnapshotsTest, TheLogIsKeptUntilTheReceiverHasWhatIsFlushed) {
  sender_.Ended(kTo, OutgoingSnapshots::Outcome::kReceived, 5);
  for (const Index match : {Index{20}, Index{34}}) {
    sender_.Tick({Peer(PeerStatus::State::kReplicate, match)}, Term{5}, Index{35}, 6);
    EXPECT_THAT(log_.pins(), ElementsAre(std::pair(kTo, match)));
  }
  sender_.Tick({Peer(PeerStatus::State::kReplicate, Index{35})}, Term{5}, Index{35}, 7);
  EXPECT_THAT(log_.pins(), IsEmpty());
  EXPECT_TRUE(sender_.idle());
}

TEST_F(OutgoingSnapshotsTest, AReceiverLagsAtHalfThePinLimit) {
  ReplicaOptions options = OneReplica::SmallOptions();
  options.max_lag_bytes = 1;
  options.max_pinned_bytes = 10'000;
  LogRetention log(options, OneReplica::Fresh({NodeId{1}, kTo}));
  for (std::uint64_t index = 1; index <= 10; ++index) {
    log.Committed(CommandEntry(Term{5}, Index{index}, {}, std::string(1000, 'x')));
  }
  log.Pin(kTo, Index{6});
  EXPECT_FALSE(log.UpdateFollowerLag({Peer(PeerStatus::State::kSnapshot, Index{0})}));
  log.Pin(kTo, Index{5});
  EXPECT_TRUE(log.UpdateFollowerLag({Peer(PeerStatus::State::kSnapshot, Index{0})}));
}

TEST_F(OutgoingSnapshotsTest, AFailedOneIsRepeatedAfterAPause) {
  sender_.Ended(kTo, OutgoingSnapshots::Outcome::kFailed, 2);
  EXPECT_THAT(log_.pins(), IsEmpty());  // No peer needs the log after it.
  sender_.Request(kTo, Term{5}, Index{30}, 3);
  EXPECT_THAT(peers_.snapshots, ElementsAre(kTo));
  sender_.Tick({Peer(PeerStatus::State::kProbe, Index{0})}, Term{5}, Index{30}, 11);
  EXPECT_THAT(peers_.snapshots, ElementsAre(kTo));
  sender_.Tick({Peer(PeerStatus::State::kProbe, Index{0})}, Term{5}, Index{30}, 12);
  EXPECT_THAT(peers_.snapshots, ElementsAre(kTo, kTo));
}

}  // namespace
}  // namespace cairn::raft
