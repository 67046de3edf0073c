#include "raft/replica/runtime/apply_worker.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <functional>
#include <ranges>
#include <string>
#include <thread>
#include <vector>

#include "raft/base/status.h"
#include "tests/eventually.h"
#include "tests/raft/replica/one_replica.h"

namespace cairn::raft {
namespace {

// Remembers who destroyed it.
class TrackedSink final : public SnapshotSink {
 public:
  explicit TrackedSink(std::thread::id& buried_by) : buried_by_(buried_by) {}
  ~TrackedSink() override { buried_by_ = std::this_thread::get_id(); }
  const SnapshotMeta& meta() const override { return meta_; }
  Position next() const override { return {}; }
  absl::Status Write(Position, std::string_view) override { return absl::OkStatus(); }
  absl::Status Finish() override { return absl::OkStatus(); }

 private:
  std::thread::id& buried_by_;
  SnapshotMeta meta_;
};

// The destructor of a real one closes a store and removes its files.
TEST(ApplyWorker, DiscardsSnapshotsOnItsOwnThread) {
  TestMachine machine;
  ReplicaMetrics metrics;
  std::thread::id buried_by;
  OneReplica events;  // Hears nothing.
  ApplyWorker worker(machine, metrics);
  worker.Start(events.replica);
  worker.Discard(std::make_unique<TrackedSink>(buried_by));
  EXPECT_TRUE(worker.Stop().ok());
  EXPECT_NE(buried_by, std::thread::id());
  EXPECT_NE(buried_by, std::this_thread::get_id());
}

// The runtime has closed its inbox by then, so OnFatal() goes nowhere.
TEST(ApplyWorker, StoppingSaysThatTheLastBatchFailed) {
  TestMachine machine;
  machine.applying = absl::DataLossError("a bad block");
  ReplicaMetrics metrics;
  OneReplica events;
  ApplyWorker worker(machine, metrics);
  std::vector<ApplyItem> items;
  items.push_back({.entry = CommandEntry(Term{1}, Index{1}), .done = nullptr});
  worker.Apply(std::move(items));
  worker.Start(events.replica);
  EXPECT_THAT(std::string(MessageOf(worker.Stop())), testing::HasSubstr("applying: a bad block"));
  EXPECT_FALSE(worker.Stop().ok());
}

// The test's thread plays a network thread.
class InlineApply : public testing::Test, private TurnRunner, private ReplicaEvents {
 protected:
  InlineApply() {
    machine_.on_apply = [this](std::span<ApplyItem> items) {
      for (const ApplyItem& item : items) order_.push_back(item.entry.id.index.value());
      was_inline_ = std::this_thread::get_id() == network_thread_;
      if (was_inline_ && while_inline_) while_inline_();
    };
    worker_.Start(*this);
  }

  // Commits `count` entries in a turn on this thread, and returns once they are applied.
  void Commit(int count, std::size_t bytes = 1) {
    for (int i = 0; i < count; ++i) {
      committed_.push_back({.entry = CommandEntry(Term{1}, Index{++last_}), .done = nullptr});
      committed_.back().entry.payload = Payload::FromString(std::string(bytes, 'x'));
    }
    ASSERT_TRUE(InlineExecutor::TrySchedule(static_cast<TurnRunner&>(*this)));
    executor_.TakeTurn();
    executor_.RunBlockingWork();
    ASSERT_TRUE(Eventually([this] { return applied_ == last_ || failed_; }));
  }
  // A batch is applied inline only if the applier sleeps, and the last one was quick.
  bool CommitInline() {
    return Eventually([this] {
      Commit(1);
      return was_inline_.load();
    });
  }

  const std::thread::id network_thread_ = std::this_thread::get_id();
  std::function<void()> while_inline_;
  std::vector<ApplyItem> committed_;
  std::uint64_t last_ = 0;
  std::vector<std::uint64_t> order_;
  std::atomic<bool> was_inline_ = false;
  std::atomic<bool> failed_ = false;
  std::atomic<std::uint64_t> applied_ = 0;
  std::atomic<int> rounds_ = 0;
  std::atomic<bool> in_round_ = false;
  TestMachine machine_;
  ReplicaMetrics metrics_;
  ApplyWorker worker_{machine_, metrics_};
  InlineExecutor executor_{[this](std::chrono::milliseconds max_wait) {
    EXPECT_NE(std::this_thread::get_id(), network_thread_);
    in_round_ = true;
    ++rounds_;
    std::this_thread::sleep_for(max_wait);
    in_round_ = false;
  }};

 private:
  void MaybeTakeTurn() override { worker_.Apply(std::exchange(committed_, {})); }
  void OnApplied(Index index) override { applied_ = index.value(); }
  void OnFatal(absl::Status /*status*/) override { failed_ = true; }
  void OnLogPersisted(WriteNumber /*number*/) override {}
  void OnInstalled(SnapshotMeta /*meta*/) override {}
  void OnFlushed(EntryId /*flushed*/) override {}
  void OnPeerMessages(NodeId /*from*/, std::vector<PeerMessage> /*messages*/) override {}
  void OnPeerUnreachable(NodeId /*peer*/) override {}
  void OnStreamBroken(NodeId /*peer*/) override {}
  void OnSnapshotSent(NodeId /*to*/, std::optional<Index> /*index*/) override {}
  void OnSnapshotReceived(NodeId /*from*/, Term /*term*/, std::unique_ptr<SnapshotSink> /*sink*/) override {}
};

TEST_F(InlineApply, OnlySmallBatchesStayOnTheirThread) {
  for (int round = 0; round < 10; ++round) {
    ASSERT_TRUE(CommitInline());
    round % 2 == 0 ? Commit(33) : Commit(1, 65 << 10);
    EXPECT_FALSE(was_inline_);
  }
  EXPECT_EQ(rounds_, 0);
  for (int tick = 0; tick < 2; ++tick) worker_.Tick();
  EXPECT_FALSE(worker_.needs_ticks());
}

TEST_F(InlineApply, TheApplierRunsTheLoopOfAThreadThatTheStoreBlocks) {
  while_inline_ = [this] {
    // What the stand-in commits has to wait for the blocked batch.
    std::vector<ApplyItem> later;
    later.push_back({.entry = CommandEntry(Term{1}, Index{++last_}), .done = nullptr});
    worker_.Apply(std::move(later));
    EXPECT_TRUE(Eventually([this] {
      worker_.Tick();
      return rounds_ >= 3;
    }));
    EXPECT_TRUE(worker_.needs_ticks());
    EXPECT_EQ(applied_, last_ - 2);
  };
  ASSERT_TRUE(Eventually([this] {
    Commit(1);
    return rounds_ > 0 || HasFailure();
  }));
  EXPECT_FALSE(in_round_) << "two threads would run the loop";
  EXPECT_TRUE(std::ranges::equal(order_, std::views::iota(std::uint64_t{1}, last_ + 1)));
}

TEST_F(InlineApply, TheBatchAfterASlowOneGoesToTheApplier) {
  while_inline_ = [] { std::this_thread::sleep_for(std::chrono::milliseconds(2)); };
  ASSERT_TRUE(CommitInline());
  Commit(1);
  EXPECT_FALSE(was_inline_);
}

TEST_F(InlineApply, AStopWaitsForTheBatchAndKeepsTheLoopRunning) {
  std::jthread stopper;
  std::atomic<bool> stopped = false;
  while_inline_ = [&] {
    stopper = std::jthread([&] { stopped = worker_.Stop().ok(); });
    EXPECT_TRUE(Eventually([this] { return rounds_ >= 3; }));
    EXPECT_FALSE(stopped);
  };
  ASSERT_TRUE(CommitInline());
  stopper.join();
  EXPECT_TRUE(stopped);
}

TEST_F(InlineApply, AnErrorIsFatalOnEitherThread) {
  while_inline_ = [this] { machine_.applying = absl::DataLossError("a bad block"); };
  ASSERT_TRUE(CommitInline());
  EXPECT_TRUE(failed_);
  EXPECT_THAT(std::string(MessageOf(worker_.Stop())), testing::HasSubstr("applying: a bad block"));
}

}  // namespace
}  // namespace cairn::raft
