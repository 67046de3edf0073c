#include "raft/replica/runtime/runtime.h"

#include <absl/synchronization/notification.h>
#include <absl/time/time.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <filesystem>
#include <functional>
#include <map>
#include <mutex>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "raft/base/status.h"
#include "raft/log/posix_disk.h"
#include "raft/replica/restart.h"
#include "raft/replica/runtime/inline_executor.h"
#include "tests/eventually.h"
#include "tests/raft/replica/one_replica.h"
#include "tests/sim/sim_disk.h"
#include "tests/sim/toy_machine.h"

// The replica with its real threads.
namespace cairn::raft {
namespace {

using sim::PutCommand;
using sim::ToyDisk;
using sim::ToyMachine;

constexpr std::chrono::seconds kTimeout{20};  // Far beyond what any test needs, also under a sanitizer.
constexpr int kLongElectionTicks = 2000;      // As long, so that a delayed thread causes no election.

// Wakes threads that wait for a condition. Signalled by any thread that may have changed it.
class Notifier {
 public:
  void Ring() { const absl::MutexLock lock(&mutex_); }
  // `condition` must take no lock that Ring() may be called under.
  [[nodiscard]] bool Await(const std::function<bool()>& condition) {
    const absl::MutexLock lock(&mutex_);
    return mutex_.AwaitWithTimeout(absl::Condition(&condition), absl::FromChrono(kTimeout));
  }

 private:
  absl::Mutex mutex_;
};

// Counts responses from any thread.
class Responses {
 public:
  void Add() {
    ++count_;
    notifier_.Ring();
  }
  [[nodiscard]] int count() const { return count_; }
  [[nodiscard]] bool Await(int count) {
    return notifier_.Await([&] { return count_ == count; });
  }

 private:
  std::atomic<int> count_{0};
  Notifier notifier_;
};

// A copy of a response's status. absl::Status counts references in a library built without the thread
// sanitizer, so destroying copies on two threads looks like a race.
struct Reply {
  Reply() = default;
  explicit Reply(const absl::Status& status)
      : ok(status.ok()), error(RaftErrorOf(status)), message(MessageOf(status)) {}

  bool ok = false;
  std::optional<RaftError> error;
  std::string message;
  std::string value;  // Of a read.
};

// The members of one process: a message is handed to the other's inbox.
class InProcessNetwork {
 public:
  void Connect(NodeId id, ReplicaEvents* events, StateMachine* machine) {
    const std::lock_guard lock(mutex_);
    members_[id] = {.events = events, .machine = machine};
  }
  void Disconnect(NodeId id) {
    const std::lock_guard lock(mutex_);
    members_.erase(id);
  }
  // Calls `use` with the member if it is connected; it stays connected meanwhile.
  bool With(NodeId id, const std::function<void(ReplicaEvents&, StateMachine&)>& use) {
    const std::lock_guard lock(mutex_);
    const auto member = members_.find(id);
    if (member == members_.end()) return false;
    use(*member->second.events, *member->second.machine);
    return true;
  }

 private:
  struct Member {
    ReplicaEvents* events;
    StateMachine* machine;
  };
  std::recursive_mutex mutex_;  // A stopped member responds on the calling thread.
  std::map<NodeId, Member> members_;
};

class InProcessPeers final : public PeerPort {
 public:
  InProcessPeers(NodeId self, InProcessNetwork& board) : self_(self), board_(board) {}

  void Send(NodeId to, PeerMessage message) override {
    const std::lock_guard lock(mutex_);
    queues_[to].push_back(std::move(message));
  }
  void Flush() override {
    for (auto& [to, queue] : TakeQueues()) {
      board_.With(
          to, [&](ReplicaEvents& events, StateMachine&) { events.OnPeerMessages(self_, std::move(queue)); });
    }
  }
  void SendSnapshot(NodeId to, Term term) override {
    std::unique_ptr<SnapshotSource> source;
    board_.With(self_, [&](ReplicaEvents&, StateMachine& machine) { source = *machine.OpenSnapshot(); });
    const bool received =
        source != nullptr && board_.With(to, [&](ReplicaEvents& events, StateMachine& machine) {
          std::unique_ptr<SnapshotSink> sink = *machine.ReceiveSnapshot(source->meta(), source->manifest());
          std::string bytes;
          absl::Status status = source->Read(0, 0, source->files()[0].size, bytes);
          status.Update(sink->Write(sink->next(), bytes));
          status.Update(sink->Finish());
          ASSERT_TRUE(status.ok()) << status;
          events.OnSnapshotReceived(self_, term, std::move(sink));
        });
    board_.With(self_, [&](ReplicaEvents& events, StateMachine&) {
      events.OnSnapshotSent(to, received ? std::optional(source->meta().last.index) : std::nullopt);
    });
  }
  void CancelSnapshot(NodeId /*to*/) override {}  // None is ever on its way.
  void SetPeers(std::vector<Peer>) override {}

 private:
  using Queues = std::map<NodeId, std::vector<PeerMessage>>;

  Queues TakeQueues() {
    const std::lock_guard lock(mutex_);
    return std::exchange(queues_, {});
  }

  const NodeId self_;
  InProcessNetwork& board_;
  std::mutex mutex_;
  Queues queues_;
};

enum class Leaving : std::uint8_t { kTransfer, kAtOnce };

// A member: disks that outlive it, and the running part.
class Member {
 public:
  Member(NodeId id, std::vector<NodeId> voters, InProcessNetwork& board, std::unique_ptr<Disk> disk,
         int election_ticks)
      : id_(id), election_ticks_(election_ticks), board_(board), disk_(std::move(disk)) {
    toy_disk_.state.meta.config.voters = std::move(voters);
  }
  ~Member() { Stop(Leaving::kAtOnce); }

  void Start() {
    ++starts_;
    auto opened = SegmentedLog::Open(*disk_, {.segment_bytes = 1 << 16, .spare_segments = 1});
    ASSERT_TRUE(opened.ok()) << opened.status();
    machine_ = std::make_unique<ToyMachine>(toy_disk_, nullptr, [this](const std::function<void()>& flush) {
      flush();
      flushed_.Ring();
    });
    auto restored = Reconcile(std::move(opened->contents), machine_->recovered(), *opened->log);
    ASSERT_TRUE(restored.ok()) << restored.status();
    runtime_ = std::make_unique<ReplicaRuntime>(
        Options(), *std::move(restored), std::move(opened->log), *machine_,
        [](const Membership&) { return std::vector<PeerPort::Peer>(); },
        [this](const absl::Status& status) {
          failure_ = Reply(status);
          failed_.Notify();
        });
    peers_ = std::make_unique<InProcessPeers>(id_, board_);
    board_.Connect(id_, runtime_.get(), machine_.get());
    runtime_->Start(*peers_);
  }

  void Stop(Leaving leaving) {
    if (!runtime_) return;
    runtime_->Stop({.transfer_leadership = leaving == Leaving::kTransfer, .timeout = kTimeout});
    board_.Disconnect(id_);
    runtime_.reset();
    machine_.reset();
  }

  // Waits for the response.
  Reply Put(const std::string& key, const std::string& value) {
    absl::Notification responded;
    Reply reply;
    runtime_->Propose(PutCommand(key, value),
                      [&](const absl::StatusOr<std::unique_ptr<ApplyResult>>& result) {
                        reply = Reply(result.status());
                        responded.Notify();
                      });
    responded.WaitForNotification();
    return reply;
  }
  Reply Get(const std::string& key) {
    absl::Notification responded;
    Reply reply;
    runtime_->ReadBarrier([&](const absl::Status& status) {
      reply = Reply(status);
      responded.Notify();
    });
    responded.WaitForNotification();
    if (reply.ok) reply.value = machine_->Read(key).value;
    return reply;
  }

  ReplicaRuntime& runtime() { return *runtime_; }
  ToyMachine& machine() { return *machine_; }
  NodeId id() const { return id_; }
  absl::Notification& failed() { return failed_; }
  [[nodiscard]] bool AwaitFlushBeyond(Index index) {
    return flushed_.Await([&] { return machine_->flushed().index > index; });
  }
  const Reply& failure() const { return failure_; }

 private:
  ReplicaOptions Options() const {
    ReplicaOptions options;
    options.core.self = id_;
    options.core.seed = id_.value() * 100 + starts_;
    options.core.heartbeat_ticks = 3;
    options.core.election_ticks = election_ticks_;
    // With a short timeout, a delayed follower would depose the leader.
    options.core.check_quorum = election_ticks_ == kLongElectionTicks;
    options.origin = id_.value() * 1000 + starts_;
    options.snapshot_count = 100;
    options.snapshot_bytes = 1;
    options.margin_entries = 10;
    return options;
  }

  const NodeId id_;
  const int election_ticks_;
  InProcessNetwork& board_;
  const std::unique_ptr<Disk> disk_;
  ToyDisk toy_disk_;
  std::uint64_t starts_ = 0;
  std::unique_ptr<ToyMachine> machine_;
  std::unique_ptr<InProcessPeers> peers_;
  std::unique_ptr<ReplicaRuntime> runtime_;
  absl::Notification failed_;
  Reply failure_;
  Notifier flushed_;
};

class ReplicaRuntimeTest : public testing::Test {
 protected:
  ~ReplicaRuntimeTest() override {
    members_.clear();
    std::filesystem::remove_all(directory_);
  }

  // On a real disk.
  void StartOne() {
    std::filesystem::create_directories(directory_);
    Start(NodeId{1}, {NodeId{1}}, PosixDisk::Open(directory_.string()).value());
  }
  // On disks in memory. A real one of a busy machine hangs for longer than requests are held during an
  // election; what a group does then is for replica_disk_test.cc and the simulator to say.
  void StartThree(int leader_election_ticks = kLongElectionTicks) {
    const std::vector voters{NodeId{1}, NodeId{2}, NodeId{3}};
    Start(NodeId{1}, voters, std::make_unique<SimDisk>(), leader_election_ticks);
    for (const NodeId id : {NodeId{2}, NodeId{3}}) Start(id, voters, std::make_unique<SimDisk>());
    if (leader_election_ticks != kLongElectionTicks) return;
    // Member 1 campaigns without waiting for the long timeout.
    member(1).runtime().OnPeerMessages(NodeId{2}, {RaftMessage{.term = Term{1}, .body = TimeoutNow{}}});
  }
  void Start(NodeId id, std::vector<NodeId> voters, std::unique_ptr<Disk> disk,
             int election_ticks = kLongElectionTicks) {
    members_.push_back(
        std::make_unique<Member>(id, std::move(voters), board_, std::move(disk), election_ticks));
    members_.back()->Start();
  }
  Member& member(std::uint64_t id) { return *members_.at(id - 1); }
  Member* Leader() {
    for (const auto& member : members_) {
      if (member->runtime().status().is_leader()) return member.get();
    }
    return nullptr;
  }

  const std::filesystem::path directory_ = std::filesystem::temp_directory_path() /
                                           ("cairn-runtime-test-" + std::to_string(getpid()) + "-" +
                                            testing::UnitTest::GetInstance()->current_test_info()->name());
  InProcessNetwork board_;
  std::vector<std::unique_ptr<Member>> members_;
};

TEST_F(ReplicaRuntimeTest, ASingleNodeServesAndComesBackWithWhatItAcknowledged) {
  StartOne();
  EXPECT_TRUE(member(1).Put("k", "1").ok);
  EXPECT_TRUE(member(1).Put("k", "2").ok);
  EXPECT_EQ(member(1).Get("k").value, "2");
  const GroupStatus status = member(1).runtime().status();
  EXPECT_TRUE(status.is_leader());
  EXPECT_GE(status.applied, Index{2});

  member(1).Stop(Leaving::kTransfer);
  member(1).Start();
  EXPECT_EQ(member(1).Get("k").value, "2");
  EXPECT_TRUE(member(1).Put("k", "3").ok);
  EXPECT_EQ(member(1).machine().Read("k").version, 3U);
}

TEST_F(ReplicaRuntimeTest, TheStatusHasANewEntryWithoutWaitingForATick) {
  StartOne();
  for (int i = 0; i < 20; ++i) {
    const Index before = member(1).runtime().status().last;
    ASSERT_TRUE(member(1).Put("k", "v").ok);
    EXPECT_GT(member(1).runtime().status().last, before);
  }
}

// What a runtime of member 1 is made of, beside its state machine.
struct FirstMember {
  FirstMember() {
    options.core.self = NodeId{1};
    options.core.election_ticks = kLongElectionTicks;
    options.origin = 1;
  }
  SimDisk disk;
  SegmentedLog::Opened log =
      SegmentedLog::Open(disk, {.segment_bytes = 1 << 16, .spare_segments = 0}).value();
  ReplicaOptions options;
};

TEST_F(ReplicaRuntimeTest, EventsBeforeStartWaitForIt) {
  sim::ToyDisk toy_disk;
  toy_disk.state.meta.config.voters = {NodeId{1}};
  ToyMachine machine(toy_disk, nullptr, [](const std::function<void()>& flush) { flush(); });
  FirstMember first;
  // Before the log is handed over: arguments of one call are evaluated in any order.
  auto restored = Reconcile(std::move(first.log.contents), machine.recovered(), *first.log.log);
  ASSERT_TRUE(restored.ok()) << restored.status();
  ReplicaRuntime runtime(
      first.options, *std::move(restored), std::move(first.log.log), machine,
      [](const Membership&) { return std::vector<PeerPort::Peer>(); }, nullptr);
  runtime.OnPeerUnreachable(NodeId{2});
  absl::Notification responded;
  runtime.Propose(PutCommand("k", "v"), [&](const auto& result) {
    EXPECT_TRUE(result.ok()) << result.status();
    responded.Notify();
  });
  InProcessNetwork board;
  InProcessPeers peers(NodeId{1}, board);
  runtime.Start(peers);
  responded.WaitForNotification();
  runtime.Stop({.transfer_leadership = false, .timeout = {}});
}

// Its sender has not heard yet that we do not lead any more. Without a word it would not know what became of
// it.
TEST(ReplicaRuntime, AForwardThatComesAfterTheStopIsRejected) {
  TestMachine machine;
  FirstMember first;
  RestoredState restored;
  restored.base.config.voters = {NodeId{1}, NodeId{2}};
  ReplicaRuntime runtime(
      first.options, std::move(restored), std::move(first.log.log), machine,
      [](const Membership&) { return std::vector<PeerPort::Peer>(); }, nullptr);
  RecordingPeers peers;
  runtime.Start(peers);
  runtime.Stop({.transfer_leadership = false, .timeout = {}});
  peers.sent.clear();
  const ProposalId id{.origin = 9, .sequence = 1};
  runtime.OnPeerMessages(
      NodeId{2}, {ForwardedProposals{.term = Term{3}, .proposals = {{id, Payload::FromString("c")}}}});
  ASSERT_EQ(peers.sent.size(), 1U);
  EXPECT_EQ(peers.sent[0].first, NodeId{2});
  const auto& rejected = std::get<ForwardRejected>(peers.sent[0].second);
  EXPECT_EQ(rejected.term, Term{3});
  EXPECT_EQ(rejected.proposals, std::vector{id});
  EXPECT_FALSE(rejected.overloaded);
}

TEST(ReplicaRuntime, AHeldBatchLeavesWithoutAnEventOrATick) {
  TestMachine machine;
  FirstMember first;
  first.options.tick = first.options.request_timeout = first.options.snapshot_interval =
      std::chrono::hours(1);
  first.options.max_batch_hold = std::chrono::milliseconds(20);
  RestoredState restored;
  restored.base.config.voters = {NodeId{1}, NodeId{2}};
  RecordingPeers peers;
  ReplicaRuntime runtime(
      first.options, std::move(restored), std::move(first.log.log), machine,
      [](const Membership&) { return std::vector<PeerPort::Peer>(); }, nullptr);
  runtime.Start(peers);
  runtime.OnPeerMessages(NodeId{2}, {RaftMessage{.term = Term{1}, .body = TimeoutNow{}}});
  ASSERT_TRUE(Eventually([&] {
    runtime.OnPeerMessages(NodeId{2}, {RaftMessage{.term = Term{2}, .body = VoteReply{.granted = true}}});
    return runtime.status().is_leader();
  }));
  // The peer acknowledges nothing. Every other proposal takes its turn inline, while the replica thread
  // sleeps.
  for (int i = 0; i < 6; ++i) {
    const Index before = runtime.status().last;
    {
      std::optional<InlineExecutor> executor;
      if (i % 2 == 1) executor.emplace();
      runtime.Propose(Payload::FromString("c"), [](const auto& /*result*/) {});
    }
    ASSERT_TRUE(Eventually([&] { return runtime.status().last > before; }));
    std::this_thread::sleep_for(std::chrono::milliseconds(5));  // Lets the log's event pass.
  }
}

TEST_F(ReplicaRuntimeTest, ThreeNodesServeThroughEachAndOutliveTheirLeader) {
  StartThree();
  for (std::uint64_t id = 1; id <= 3; ++id) {
    ASSERT_TRUE(member(id).Put("k", "from" + std::to_string(id)).ok);
    for (std::uint64_t reader = 1; reader <= 3; ++reader) {
      EXPECT_EQ(member(reader).Get("k").value, "from" + std::to_string(id));
    }
  }
  Member* leader = Leader();
  ASSERT_NE(leader, nullptr);
  const std::uint64_t old_leader = leader->id().value();
  leader->Stop(Leaving::kTransfer);  // Hands over.
  const std::uint64_t other = old_leader == 1 ? 2 : 1;
  EXPECT_TRUE(member(other).Put("k", "after").ok);
  leader->Start();
  EXPECT_EQ(leader->Get("k").value, "after");
}

// Every request of every thread completes exactly once, whatever happens to the leader meanwhile.
TEST_F(ReplicaRuntimeTest, ConcurrentRequestsCompleteOnceDuringLeadershipTransfers) {
  StartThree();
  ASSERT_TRUE(member(1).Put("warm", "up").ok);
  const Term first_term = member(1).runtime().status().term;
  constexpr int kThreads = 4;
  constexpr int kRequests = 400;
  Responses responses;
  absl::Mutex mutex;
  std::map<std::string, int> failures;
  const auto responded = [&](const absl::Status& status) {
    if (!status.ok()) {
      const absl::MutexLock lock(&mutex);
      ++failures[std::string(MessageOf(status))];
    }
    responses.Add();
  };
  std::vector<std::thread> threads;
  for (int thread = 0; thread < kThreads; ++thread) {
    threads.emplace_back([&, thread] {
      for (int i = 0; i < kRequests; ++i) {
        ReplicaRuntime& runtime = member(1 + static_cast<std::uint64_t>(i % 3)).runtime();
        if (i % 4 == 3) {
          runtime.ReadBarrier(responded);
        } else {
          runtime.Propose(PutCommand("k" + std::to_string(thread), std::to_string(i)),
                          [&](const auto& result) { responded(result.status()); });
        }
      }
    });
  }
  std::atomic<int> moves{0};
  for (int i = 0; i < 3; ++i) {
    if (Member* leader = Leader()) {
      absl::Notification moved;
      leader->runtime().TransferLeadership(std::nullopt, [&](const absl::Status& status) {
        moves += status.ok() ? 1 : 0;
        moved.Notify();
      });
      moved.WaitForNotification();
    }
  }
  for (std::thread& thread : threads) thread.join();
  EXPECT_TRUE(responses.Await(kThreads * kRequests)) << responses.count();
  // Who is handed the lead takes one term, and nothing fails. On a machine that is busy enough a leader
  // may be lost as well; then what was on its way has no known outcome.
  const std::uint64_t terms = member(1).runtime().status().term.value() - first_term.value();
  if (terms == static_cast<std::uint64_t>(moves)) {
    EXPECT_EQ(failures, (std::map<std::string, int>()));
  }
  for (const auto& member : members_) member->Stop(Leaving::kAtOnce);
  EXPECT_EQ(responses.count(), kThreads * kRequests);
}

TEST_F(ReplicaRuntimeTest, WritesThatArriveTogetherShareTheDisk) {
  StartOne();
  ASSERT_TRUE(member(1).Put("warm", "up").ok);
  constexpr int kRequests = 5000;
  Responses responses;
  for (int i = 0; i < kRequests; ++i) {
    member(1).runtime().Propose(PutCommand("k", std::to_string(i)), [&](const auto&) { responses.Add(); });
  }
  ASSERT_TRUE(responses.Await(kRequests));
  std::uint64_t writes = 0;
  for (std::size_t bucket = 0; bucket < DurationHistogram::kBuckets; ++bucket) {
    writes += member(1).runtime().metrics().log_write.count(bucket);
  }
  EXPECT_LT(writes, kRequests / 5);
  // The counter lags the responses by one loop iteration; a read completes after that iteration.
  ASSERT_TRUE(member(1).Get("k").ok);
  EXPECT_GE(member(1).runtime().metrics().proposals_applied, kRequests);
}

TEST_F(ReplicaRuntimeTest, StopFailsAllPendingRequestsAtOnce) {
  StartThree();
  ASSERT_TRUE(member(1).Put("warm", "up").ok);
  member(2).Stop(Leaving::kAtOnce);
  member(3).Stop(Leaving::kAtOnce);
  std::atomic<int> responses{0};
  for (int i = 0; i < 100; ++i) {
    member(1).runtime().Propose(PutCommand("k", "v"), [&](const auto&) { ++responses; });
    member(1).runtime().ReadBarrier([&](const auto&) { ++responses; });
  }
  ReplicaRuntime& runtime = member(1).runtime();
  runtime.Stop({.transfer_leadership = false, .timeout = {}});
  EXPECT_EQ(responses, 200);

  runtime.Propose(PutCommand("k", "v"), [&](const auto& result) {
    ++responses;
    EXPECT_EQ(RaftErrorOf(result.status()), RaftError::kStopped);
  });
  runtime.OnPeerMessages(NodeId{2}, {});
  EXPECT_EQ(responses, 201);
}

TEST_F(ReplicaRuntimeTest, AnApplyErrorStopsTheNodeAndTellsItsOwner) {
  StartOne();
  ASSERT_TRUE(member(1).Put("k", "1").ok);
  member(1).machine().FailApplyFrom(member(1).runtime().status().applied);
  EXPECT_EQ(member(1).Put("k", "2").error, RaftError::kStopped);
  member(1).failed().WaitForNotification();
  EXPECT_EQ(member(1).failure().message, "applying: told to fail");
  EXPECT_EQ(member(1).Put("k", "3").error, RaftError::kStopped);
  EXPECT_EQ(member(1).Get("k").error, RaftError::kStopped);
}

// A sync that failed once is not tried again, and nothing that waits for it is acknowledged.
TEST_F(ReplicaRuntimeTest, ALogErrorStopsTheNode) {
  ToyDisk toy_disk;
  toy_disk.state.meta.config.voters = {NodeId{1}};
  ToyMachine machine(toy_disk, nullptr, [](const std::function<void()>& flush) { flush(); });
  SimDisk disk;
  auto opened = SegmentedLog::Open(disk, {.segment_bytes = 1 << 16, .spare_segments = 0});
  ASSERT_TRUE(opened.ok());
  for (std::uint64_t i = 0; i < 100; ++i) {
    disk.FailAt(disk.operations().size() + i, absl::DataLossError("input/output error"));
  }
  ReplicaOptions options;
  options.core.self = NodeId{1};
  options.origin = 1;
  absl::Notification failed;
  // Before the log is handed over: arguments of one call are evaluated in any order.
  auto restored = Reconcile(std::move(opened->contents), machine.recovered(), *opened->log);
  ASSERT_TRUE(restored.ok()) << restored.status();
  ReplicaRuntime runtime(
      options, *std::move(restored), std::move(opened->log), machine,
      [](const Membership&) { return std::vector<PeerPort::Peer>(); },
      [&](const absl::Status&) { failed.Notify(); });
  InProcessNetwork board;
  InProcessPeers peers(NodeId{1}, board);
  runtime.Start(peers);
  failed.WaitForNotification();
  absl::Notification responded;
  runtime.Propose(PutCommand("k", "v"), [&](const auto& result) {
    EXPECT_EQ(RaftErrorOf(result.status()), RaftError::kStopped);
    responded.Notify();
  });
  responded.WaitForNotification();
  runtime.Stop({.transfer_leadership = true, .timeout = kTimeout});
}

TEST_F(ReplicaRuntimeTest, AFollowerThatWasAwayTooLongGetsASnapshot) {
  StartThree(/*leader_election_ticks=*/15);  // After this time, a silent follower counts as inactive.
  ASSERT_TRUE(member(3).Put("k", "0").ok);
  Member& away = member(Leader()->id() == NodeId{1} ? 2 : 1);
  away.Stop(Leaving::kAtOnce);
  Member& other = *members_.back();
  Responses responses;
  for (int i = 1; i <= 1000; ++i) {
    other.runtime().Propose(PutCommand("k", std::to_string(i)), [&](const auto&) { responses.Add(); });
  }
  ASSERT_TRUE(responses.Await(1000));
  // Its log was let go before the follower comes back.
  Member* leader = nullptr;
  for (const auto& member : members_) {
    if (member.get() != &away && member->runtime().status().is_leader()) leader = member.get();
  }
  ASSERT_NE(leader, nullptr);
  ASSERT_TRUE(leader->AwaitFlushBeyond(Index{900}));
  while (std::ranges::all_of(leader->runtime().status().followers, &FollowerStatus::active)) {
    ASSERT_TRUE(leader->runtime().status().is_leader());
    ASSERT_TRUE(leader->Put("k", "again").ok);
  }
  away.Start();
  // A read waits until what the leader has committed is applied here, by whatever way it comes.
  EXPECT_EQ(away.Get("k").value, leader->machine().Read("k").value);
  EXPECT_EQ(away.runtime().metrics().snapshots_installed, 1U);
  EXPECT_EQ(away.machine().Read("k").version, leader->machine().Read("k").version);
}

}  // namespace
}  // namespace cairn::raft
