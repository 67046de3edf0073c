#include "raft/core/core.h"

#include <gtest/gtest.h>

#include <set>
#include <vector>

#include "raft/base/rng.h"
#include "raft/core/core_state.h"
#include "raft/core/invariants.h"
#include "tests/raft/core/numbered_members.h"

namespace cairn::raft {
namespace {

Core MakeCore(const CoreOptions& options, MemberConfig config) {
  return Core(options, {.hard_state = {},
                        .base = {.last = {}, .config = std::move(config), .time = {}},
                        .entries = {},
                        .applied = {}});
}

CoreOptions PlainOptions() { return {.self = NodeId{1}, .pre_vote = false}; }

// Makes it lead term 1 of {1, 2, 3} with its empty entry committed; member 2 has everything.
void MakeLeader(Core& core) {
  for (int i = 0; i < 60 && core.status().role != RoleName::kCandidate; ++i) core.Tick();
  const Output vote = core.TakeOutput();
  core.LogPersisted(*vote.write);
  core.Step(NodeId{2}, {.term = Term{1}, .body = VoteReply{.granted = true}});
  const Output append = core.TakeOutput();
  core.LogPersisted(*append.write);
  core.Step(NodeId{2}, {.term = Term{1}, .body = AppendReply{.accepted = true, .match = Index{1}}});
  core.Step(NodeId{3}, {.term = Term{1}, .body = AppendReply{.accepted = true, .match = Index{1}}});
  static_cast<void>(core.TakeOutput());
}

std::vector<const AppendRequest*> AppendsTo(NodeId to, const Output& output) {
  std::vector<const AppendRequest*> appends;
  for (const Envelope& envelope : output.send_now) {
    const auto* append = std::get_if<AppendRequest>(&envelope.message.body);
    if (append != nullptr && envelope.to == to) appends.push_back(append);
  }
  return appends;
}

TEST(Core, ManyProposalsBetweenTwoOutputsBecomeOneAppendToEachPeer) {
  Core core = MakeCore(PlainOptions(), Voters({1, 2, 3}));
  MakeLeader(core);
  for (std::uint64_t i = 1; i <= 100; ++i) {
    Proposal proposal{.id = {.origin = 1, .sequence = i}, .payload = Payload::FromString("x")};
    EXPECT_EQ(core.Propose({&proposal, 1}, ClusterTime{}).accepted, 1u);
  }
  const Output output = core.TakeOutput();
  ASSERT_EQ(AppendsTo(NodeId{2}, output).size(), 1u);
  EXPECT_EQ(AppendsTo(NodeId{2}, output).front()->entries.size(), 100u);
  EXPECT_EQ(output.entries.size(), 100u);
}

TEST(Core, PayloadsAreSharedNotCopied) {
  Core core = MakeCore(PlainOptions(), Voters({1, 2, 3}));
  MakeLeader(core);
  Proposal proposal{.id = {.origin = 1, .sequence = 1},
                    .payload = Payload::FromString(std::string(1000, 'x'))};
  const char* bytes = proposal.payload.bytes().data();
  core.Propose({&proposal, 1}, ClusterTime{});
  const Output output = core.TakeOutput();
  EXPECT_EQ(output.entries.front().payload.bytes().data(), bytes);
  EXPECT_EQ(AppendsTo(NodeId{2}, output).front()->entries.front().payload.bytes().data(), bytes);
}

TEST(Core, ClusterTimeNeverFallsInTheLog) {
  Core core = MakeCore(PlainOptions(), Voters({1, 2, 3}));
  MakeLeader(core);
  for (const std::uint64_t now : {50, 20, 70}) {
    Proposal proposal{.id = {.origin = 1, .sequence = now}, .payload = {}};
    core.Propose({&proposal, 1}, ClusterTime{now});
  }
  const Output output = core.TakeOutput();
  ASSERT_EQ(output.entries.size(), 3u);
  EXPECT_EQ(output.entries[0].time, ClusterTime{50});
  EXPECT_EQ(output.entries[1].time, ClusterTime{50});
  EXPECT_EQ(output.entries[2].time, ClusterTime{70});
}

// Leases of term 2 count from 100, and a jump to 5000 would end them early.
TEST(Core, ANewLeaderDoesNotKeepTheTimeOfADiscardedEntry) {
  Core core = MakeCore(PlainOptions(), Voters({1, 2, 3}));
  for (const auto& [term, time] :
       {std::pair(Term{1}, ClusterTime{5000}), std::pair(Term{2}, ClusterTime{100})}) {
    const Entry entry{.id = {.term = term, .index = Index{1}},
                      .kind = EntryKind::kEmpty,
                      .time = time,
                      .proposal = {},
                      .payload = {}};
    core.Step(NodeId{2},
              {.term = term, .body = AppendRequest{.previous = {}, .entries = {entry}, .commit = {}}});
  }
  static_cast<void>(core.TakeOutput());
  for (int i = 0; i < 60; ++i) core.Tick();
  core.LogPersisted(*core.TakeOutput().write);
  core.Step(NodeId{3}, {.term = core.term(), .body = VoteReply{.granted = true}});
  ASSERT_TRUE(core.is_leader());
  EXPECT_EQ(core.TakeOutput().entries.front().time, ClusterTime{100});
}

TEST(Core, DeferrableTicksSendNothing) {
  Core leader = MakeCore(PlainOptions(), Voters({1, 2, 3}));
  MakeLeader(leader);
  Core follower = MakeCore(PlainOptions(), Voters({1, 2, 3}));
  EXPECT_EQ(follower.deferrable_ticks(), 0);
  follower.Step(NodeId{2}, {.term = Term{1}, .body = HeartbeatRequest{}});
  for (Core* core : {&leader, &follower}) {
    static_cast<void>(core->TakeOutput());
    ASSERT_GT(core->deferrable_ticks(), 0);
    for (int left = core->deferrable_ticks(); left > 0; --left) core->Tick();
    EXPECT_FALSE(core->HasOutput());
    EXPECT_EQ(core->deferrable_ticks(), 0);
  }
  follower.Step(NodeId{2}, {.term = Term{1}, .body = HeartbeatRequest{}});
  follower.StreamBroken(NodeId{2});
  EXPECT_EQ(follower.deferrable_ticks(), 0);
}

TEST(Core, ALeaderWaitsOnceForAPeerWhoseStreamHasEnded) {
  CoreOptions options = PlainOptions();
  options.reconnect_ticks = 5 * options.election_ticks;
  for (const bool stream_ends : {false, true}) {
    Core core = MakeCore(options, Voters({1, 2, 3}));
    MakeLeader(core);
    if (stream_ends) core.PeerUnreachable(NodeId{2});
    int ticks = 0;
    for (; core.is_leader() && ticks < 2 * options.reconnect_ticks; ++ticks) {
      if (ticks > 2 * options.election_ticks) {
        EXPECT_FALSE(core.status().peers.front().recently_active);
        core.PeerUnreachable(NodeId{2});
      }
      core.Tick();
    }
    EXPECT_EQ(ticks, stream_ends ? options.reconnect_ticks : 2 * options.election_ticks);
  }
}

TEST(Core, AFollowerRejectsAnAppendInWhichTimeFalls) {
  Core core = MakeCore(PlainOptions(), Voters({1, 2, 3}));
  Entry first{.id = {.term = Term{1}, .index = Index{1}},
              .kind = EntryKind::kEmpty,
              .time = ClusterTime{90},
              .proposal = {},
              .payload = {}};
  core.Step(NodeId{2},
            {.term = Term{1}, .body = AppendRequest{.previous = {}, .entries = {first}, .commit = {}}});
  Entry second{.id = {.term = Term{1}, .index = Index{2}},
               .kind = EntryKind::kEmpty,
               .time = ClusterTime{80},
               .proposal = {},
               .payload = {}};
  core.Step(NodeId{2}, {.term = Term{1},
                        .body = AppendRequest{.previous = first.id, .entries = {second}, .commit = {}}});
  EXPECT_EQ(core.status().last.index, Index{1});
}

TEST(Core, AVoteThatNeedsNoWriteIsSentAtOnce) {
  Core core = MakeCore(PlainOptions(), Voters({1, 2, 3}));
  core.Step(NodeId{2}, {.term = Term{1}, .body = VoteRequest{}});
  const Output first = core.TakeOutput();
  EXPECT_EQ(first.send_after_sync.size(), 1u);
  EXPECT_EQ(first.sync_point, first.write);
  core.LogPersisted(*first.write);
  core.Step(NodeId{2}, {.term = Term{1}, .body = VoteRequest{}});
  const Output second = core.TakeOutput();
  EXPECT_FALSE(second.write.has_value());
  EXPECT_EQ(second.send_now.size(), 1u);
}

TEST(Core, CompactedEntriesAreGoneAndTheRestStays) {
  Core core = MakeCore(PlainOptions(), Voters({1}));
  for (int i = 0; i < 60; ++i) core.Tick();
  core.LogPersisted(*core.TakeOutput().write);
  for (std::uint64_t i = 0; i < 100; ++i) {
    Proposal proposal{.id = {.origin = 1, .sequence = i}, .payload = Payload::FromString("x")};
    core.Propose({&proposal, 1}, ClusterTime{});
  }
  core.LogPersisted(*core.TakeOutput().write);
  const Output output = core.TakeOutput();
  EXPECT_EQ(output.committed.size(), 101u);
  core.Applied(Index{101});
  core.CompactLog(Index{90});
  EXPECT_EQ(core.status().first_kept.index, Index{90});
  EXPECT_EQ(core.status().last.index, Index{101});
}

// R09: a candidate without responses draws a new timeout for each election; eventually every value occurs.
TEST(Core, EachElectionDrawsItsTimeoutAnewAndFailuresLengthenIt) {
  CoreOptions options = PlainOptions();
  options.heartbeat_ticks = 1;
  options.election_ticks = 5;
  Core core = MakeCore(options, Voters({1, 2, 3}));
  std::set<int> drawn;
  int repeated = 0;
  int before = 0;
  for (Term term; term < Term{200};) {
    const int timeout = Inspect(core).timer.timeout();
    // The first election has the usual timeout, and each of the next three twice that of the one before.
    const int least = 5 << std::clamp(static_cast<int>(term.value()) - 1, 0, 3);
    EXPECT_GE(timeout, least);
    EXPECT_LT(timeout, 2 * least);
    drawn.insert(timeout);
    repeated += timeout == before ? 1 : 0;
    before = timeout;
    for (int tick = 0; tick < timeout; ++tick) core.Tick();
    ASSERT_EQ(core.term(), Next(term));
    term = core.term();
  }
  EXPECT_GE(drawn.size(), 40u);
  EXPECT_LT(repeated, 100);

  core.Step(NodeId{2}, {.term = core.term(), .body = HeartbeatRequest{}});
  while (core.term() == Term{200}) core.Tick();
  EXPECT_LT(Inspect(core).timer.timeout(), 10) << "a leader ends the backoff";
}

// R27: a member that cannot write cannot vote, not even for itself.
TEST(Core, StalledStoragePreventsCampaigns) {
  Core core = MakeCore(PlainOptions(), Voters({1, 2, 3}));
  MakeLeader(core);
  core.StorageStalled();
  EXPECT_TRUE(core.is_leader());
  core.Resign();
  EXPECT_FALSE(core.is_leader());
  EXPECT_EQ(core.term(), Term{1});
  for (int tick = 0; tick < 300; ++tick) core.Tick();
  core.Step(NodeId{2}, {.term = Term{1}, .body = TimeoutNow{}});
  EXPECT_EQ(core.term(), Term{1});
  core.StorageResumed();
  for (int tick = 0; tick < 60; ++tick) core.Tick();
  EXPECT_GT(core.term(), Term{1});
}

// A promise would end in an election that has to wait for this disk.
TEST(Core, StalledStorageRejectsPreVotes) {
  Core core = MakeCore(PlainOptions(), Voters({1, 2, 3}));
  const auto promised = [&core] {
    core.Step(NodeId{2}, {.term = Term{1}, .body = VoteRequest{.pre_vote = true, .last_log = {}}});
    return std::get<VoteReply>(core.TakeOutput().send_now.at(0).message.body).granted;
  };
  core.StorageStalled();
  EXPECT_FALSE(promised());
  core.StorageResumed();
  EXPECT_TRUE(promised());
}

// Raft §5.2: the candidate gets the time that it takes to win.
TEST(Core, GrantingAVoteRestartsTheElectionTimer) {
  Core core = MakeCore(PlainOptions(), Voters({1, 2, 3}));
  for (int tick = 0; tick < 5; ++tick) core.Tick();
  core.Step(NodeId{2}, {.term = Term{1}, .body = VoteRequest{}});
  EXPECT_EQ(Inspect(core).vote, NodeId{2});
  EXPECT_EQ(Inspect(core).timer.elapsed(), 0);
}

TEST(Core, APreVoteCountsOnlyForItsTerm) {
  Core core = MakeCore({.self = NodeId{1}}, Voters({1, 2, 3}));
  core.Step(NodeId{2}, {.term = Term{4}, .body = HeartbeatRequest{}});
  for (int i = 0; i < 60 && core.status().role != RoleName::kPreCandidate; ++i) core.Tick();
  core.Step(NodeId{3}, {.term = Term{4}, .body = VoteReply{.pre_vote = true, .granted = true}});
  EXPECT_EQ(core.status().role, RoleName::kPreCandidate);
  core.Step(NodeId{3}, {.term = Term{5}, .body = VoteReply{.pre_vote = true, .granted = true}});
  EXPECT_EQ(core.status().role, RoleName::kCandidate);
}

// R78: it votes until the change is over, and would have to step down then.
TEST(Core, AnOutgoingVoterIsNoTransferTarget) {
  Core core = MakeCore(PlainOptions(), Voters({1, 2, 3}));
  MakeLeader(core);
  const MembershipChange change{.steps = {{.kind = MembershipStep::Kind::kAddVoter, .id = NodeId{4}},
                                          {.kind = MembershipStep::Kind::kRemove, .id = NodeId{3}}},
                                .context = {}};
  ASSERT_TRUE(core.ChangeMembership({}, change, {}).ok());
  ASSERT_TRUE(core.status().config.IsVoter(NodeId{3}));
  EXPECT_EQ(core.TransferLeadership(NodeId{3}).code(), absl::StatusCode::kInvalidArgument);
  EXPECT_TRUE(core.TransferLeadership(NodeId{2}).ok());
}

// The state was ahead of the log when the power went, and what the log says of votes is of an older term.
TEST(Core, AVoteOlderThanTheLogsLastTermIsDiscarded) {
  const Entry entry{.id = {.term = Term{3}, .index = Index{1}},
                    .kind = EntryKind::kEmpty,
                    .time = {},
                    .proposal = {},
                    .payload = {}};
  Core core(PlainOptions(), {.hard_state = {.term = Term{1}, .vote = NodeId{2}},
                             .base = {.last = {}, .config = Voters({1, 2, 3}), .time = {}},
                             .entries = {entry},
                             .applied = {}});
  EXPECT_EQ(core.term(), Term{3});
  EXPECT_EQ(Inspect(core).vote, std::nullopt);
}

TEST(Core, TheSameInputsGiveTheSameOutputs) {
  std::vector<std::vector<std::size_t>> runs;
  for (int run = 0; run < 2; ++run) {
    Core core = MakeCore({.self = NodeId{1}, .seed = 99}, Voters({1, 2, 3}));
    std::vector<std::size_t> seen;
    for (int i = 0; i < 1000; ++i) {
      core.Tick();
      seen.push_back(core.TakeOutput().send_now.size());
    }
    runs.push_back(seen);
  }
  EXPECT_EQ(runs[0], runs[1]);
}

// R32, directly: a correct leader's back-off hardly ever sends an append that agrees and ends before a stale
// tail, so neither the traces nor the random test notice when this rule is broken.
TEST(Core, CommitIsCappedByTheLastVerifiedEntry) {
  const auto entry = [](std::uint64_t index, std::uint64_t term) {
    return Entry{.id = {.term = Term{term}, .index = Index{index}},
                 .kind = EntryKind::kEmpty,
                 .time = {},
                 .proposal = {},
                 .payload = {}};
  };
  // Given a log whose last entry, of term 2, is a stale tail.
  Core core(PlainOptions(), {.hard_state = {.term = Term{2}, .vote = {}},
                             .base = {.last = {}, .config = Voters({1, 2, 3}), .time = {}},
                             .entries = {entry(1, 1), entry(2, 1), entry(3, 2)},
                             .applied = {}});
  // When the leader of term 4, which committed three other entries, sends the one before the tail once more,
  core.Step(NodeId{2}, {.term = Term{4},
                        .body = AppendRequest{
                            .previous = entry(1, 1).id, .entries = {entry(2, 1)}, .commit = Index{3}}});
  // then the tail stays, uncommitted.
  EXPECT_EQ(core.status().commit, Index{2});
  EXPECT_EQ(core.status().last.index, Index{3});
}

// What a hostile or broken peer can put into a message.
RaftMessage Garbage(Rng& rng) {
  const auto term = [&] { return Term{rng.Below(6)}; };
  const auto index = [&] { return rng.Chance(1, 20) ? Index{rng.Next()} : Index{rng.Below(8)}; };
  const auto id = [&] { return EntryId{.term = term(), .index = index()}; };
  RaftMessage message{.term = term(), .body = TimeoutNow{}};
  switch (rng.Below(10)) {
    case 0:
      message.body = VoteRequest{rng.Chance(1, 2), id(), rng.Chance(1, 4), rng.Chance(1, 4)};
      break;
    case 1:
      message.body = VoteReply{rng.Chance(1, 2), rng.Chance(1, 2)};
      break;
    case 2: {
      AppendRequest append{.previous = id(), .entries = {}, .commit = index()};
      Index next = Next(append.previous.index);
      for (std::uint64_t i = 0; i < rng.Below(4); ++i) {
        Entry entry{.id = {.term = term(), .index = rng.Chance(1, 10) ? index() : next},
                    .kind = static_cast<EntryKind>(rng.Below(3)),
                    .time = ClusterTime{rng.Below(100)},
                    .proposal = {},
                    .payload = Payload::FromString(std::string(rng.Below(20), 'g'))};
        append.entries.push_back(entry);
        next = Next(next);
      }
      message.body = append;
      break;
    }
    case 3:
      message.body = AppendReply{rng.Chance(1, 2), index(), index(), id()};
      break;
    case 4:
      message.body = HeartbeatRequest{index(), ReadRound{rng.Below(5)}};
      break;
    case 5:
      message.body = HeartbeatReply{ReadRound{rng.Below(5)}};
      break;
    case 6:
      message.body = ReadIndexRequest{ReadToken{rng.Below(5)}};
      break;
    case 7:
      message.body = ReadIndexReply{ReadToken{rng.Below(5)}, rng.Chance(1, 2), index()};
      break;
    case 8: {
      MemberConfig config = Voters({1, 2, 3});
      if (rng.Chance(1, 3)) config.learners = {NodeId{rng.Below(5)}};
      message.body = InstallSnapshot{{.last = id(), .config = config, .time = ClusterTime{rng.Below(100)}}};
      break;
    }
    default:
      break;
  }
  return message;
}

TEST(Core, GarbageIsIgnoredNeverAsserted) {
  for (std::uint64_t seed = 1; seed <= 400; ++seed) {
    Rng rng(seed);
    Core core = MakeCore({.self = NodeId{1}, .seed = seed, .heartbeat_ticks = 1, .election_ticks = 3},
                         Voters({1, 2, 3}));
    MemberInvariants invariants;
    for (int step = 0; step < 300; ++step) {
      if (rng.Chance(1, 6)) core.Tick();
      if (rng.Chance(1, 20)) core.ReadIndex(ReadToken{rng.Below(5)});
      core.Step(NodeId{rng.Below(5)}, Garbage(rng));
      const Output output = core.TakeOutput();
      MemberInvariants::CheckOutput(core, output);
      invariants.Check(core);
      if (output.write && rng.Chance(1, 2)) core.LogPersisted(*output.write);
      if (!output.committed.empty()) core.Applied(output.committed.back().id.index);
      if (output.install) {
        core.SnapshotInstalled(output.install->last.index);
        invariants.Check(core);
      }
    }
  }
}

// A term that has no next one would end every later election in an assertion.
TEST(Core, ATermNearOverflowIsIgnored) {
  Core core =
      MakeCore({.self = NodeId{1}, .seed = 1, .heartbeat_ticks = 1, .election_ticks = 3, .pre_vote = false},
               Voters({1, 2, 3}));
  core.Step(NodeId{2}, {.term = Term{~std::uint64_t{0}}, .body = HeartbeatRequest{}});
  EXPECT_EQ(core.term(), Term{0});
  for (int tick = 0; tick < 6; ++tick) core.Tick();
  EXPECT_EQ(core.term(), Term{1});
}

}  // namespace
}  // namespace cairn::raft
