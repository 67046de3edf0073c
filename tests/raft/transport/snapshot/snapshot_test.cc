#include <gtest/gtest.h>

#include <atomic>
#include <chrono>

#include "raft/base/status.h"
#include "raft/transport/snapshot/snapshot_codec.h"
#include "tests/eventually.h"
#include "tests/raft/transport/memory_snapshot.h"
#include "tests/raft/transport/random_frame.h"
#include "tests/raft/transport/raw_call.h"
#include "tests/raft/transport/recorder.h"

namespace cairn::raft {
namespace {

using testing::Connect;
using testing::Flatten;
using testing::Opens;
using testing::RandomContent;
using testing::RawCall;
using testing::Recorder;
using testing::SnapshotContent;
using testing::SnapshotStaging;
using testing::TestMember;
using Seen = Recorder::Seen;
using Progress = SnapshotStaging::Progress;

constexpr std::size_t kChunk = 1000;

std::vector<std::string> FilesOf(const SnapshotContent& content) {
  std::vector<std::string> files;
  for (const auto& [name, bytes] : content.files) files.push_back(bytes);
  return files;
}

// Two members, connected; 1 has a snapshot, 2 has a shelf.
struct Pair {
  explicit Pair(SnapshotContent content_to_send,
                SnapshotStaging::EmptyFiles empty_files = SnapshotStaging::EmptyFiles::kPassed)
      : content(std::move(content_to_send)), staging(empty_files) {
    sender.options.snapshot_chunk_bytes = kChunk;
    sender.options.snapshot_retry_pause = std::chrono::milliseconds(1);
    sender.hooks.open_snapshot = Opens(content);
    receiver.hooks.receive_snapshot = staging.Receives();
  }

  // The result of SendSnapshot().
  std::optional<Index> Send(Term term = Term{5}) {
    const std::size_t before = sender.recorder.With([](const Seen& seen) { return seen.sent.size(); });
    sender.transport->SendSnapshot(receiver.id(), term);
    EXPECT_TRUE(sender.recorder.WaitFor([&](const Seen& seen) { return seen.sent.size() == before + 1; }))
        << sender.recorder.notices();
    return sender.recorder.With([](const Seen& seen) -> std::optional<Index> {
      return seen.sent.empty() ? std::nullopt : seen.sent.back().second;
    });
  }

  SnapshotContent content;
  SnapshotStaging staging;
  TestMember sender{1};
  TestMember receiver{2};
};

TEST(Snapshot, ArrivesWhole) {
  for (const auto empty_files :
       {SnapshotStaging::EmptyFiles::kPassed, SnapshotStaging::EmptyFiles::kWaitedFor}) {
    Pair pair(RandomContent({0, 10 * kChunk, 0, 0, 1, kChunk, kChunk + 1, 0}), empty_files);
    Connect({&pair.sender, &pair.receiver});
    EXPECT_EQ(pair.Send(Term{5}), Index{1234}) << pair.sender.recorder.notices();
    EXPECT_EQ(pair.staging.files(), FilesOf(pair.content));
    pair.receiver.recorder.With([&](const Seen& seen) {
      ASSERT_EQ(seen.arrived.size(), 1u);
      EXPECT_EQ(seen.arrived[0].from, pair.sender.id());
      EXPECT_EQ(seen.arrived[0].term, Term{5});
      EXPECT_EQ(seen.arrived[0].sink->meta(), pair.content.meta);
    });
    EXPECT_EQ(pair.sender.transport->stats().snapshots.bytes_sent, pair.content.bytes());
    EXPECT_EQ(pair.receiver.transport->stats().snapshots.bytes_received, pair.content.bytes());
    EXPECT_GE(pair.sender.StatsOf(pair.receiver.id()).bytes_sent, pair.content.bytes());
    EXPECT_GE(pair.receiver.StatsOf(pair.sender.id()).bytes_received, pair.content.bytes());
  }
}

TEST(Snapshot, AnEmptyOneArrives) {
  Pair pair(RandomContent({}));
  Connect({&pair.sender, &pair.receiver});
  EXPECT_EQ(pair.Send(), Index{1234});
}

TEST(Snapshot, TheHigherIdCanSendToTheLower) {
  SnapshotStaging staging;
  Pair pair(RandomContent({5 * kChunk}));
  pair.receiver.hooks.open_snapshot = Opens(pair.content);
  pair.sender.hooks.receive_snapshot = staging.Receives();
  Connect({&pair.sender, &pair.receiver});
  pair.receiver.transport->SendSnapshot(pair.sender.id(), Term{5});
  EXPECT_TRUE(pair.receiver.recorder.WaitFor([](const Seen& seen) { return seen.sent.size() == 1; }));
  EXPECT_EQ(staging.files(), FilesOf(pair.content));
}

TEST(Snapshot, ResumesAfterABreakAtEveryChunk) {
  constexpr int kChunks = 3 + 1 + 3;
  for (int broken = 0; broken < kChunks; ++broken) {
    Pair pair(RandomContent({3 * kChunk, 10, 2 * kChunk + 1}));
    Connect({&pair.sender, &pair.receiver});
    pair.staging.BreakAt(broken);
    EXPECT_EQ(pair.Send(), Index{1234}) << pair.sender.recorder.notices();
    EXPECT_EQ(pair.staging.files(), FilesOf(pair.content));
    EXPECT_EQ(pair.staging.begun(), 2) << "broken at " << broken;
    EXPECT_EQ(pair.staging.writes(), kChunks);  // No chunk was written twice.
    for (const std::string_view once : {"sending member 2 the", "sent member 2 the snapshot at index 1234"}) {
      EXPECT_EQ(pair.sender.recorder.With([&](const Seen& seen) { return seen.NoticesWith(once); }), 1);
    }
    for (const std::string_view once :
         {"receiving the", "received the snapshot at index 1234 from member 1"}) {
      EXPECT_EQ(pair.receiver.recorder.With([&](const Seen& seen) { return seen.NoticesWith(once); }), 1);
    }
  }
}

TEST(Snapshot, ResumesAfterTheReceiverRestarts) {
  Pair pair(RandomContent({40 * kChunk}));
  pair.sender.options.snapshot_bytes_per_second = 200 * kChunk;
  pair.sender.options.snapshot_attempts = 100'000;
  pair.staging.FailFrom(39);  // The transfer must not complete before the restart.
  Connect({&pair.sender, &pair.receiver});
  pair.sender.transport->SendSnapshot(pair.receiver.id(), Term{5});
  ASSERT_TRUE(pair.staging.WaitFor([](const Progress& now) { return now.writes >= 5; }));
  pair.receiver.Stop();
  EXPECT_FALSE(pair.staging.open());
  pair.staging.FailFrom(40);  // Room for all chunks.
  ASSERT_TRUE(pair.receiver.Start().ok());
  pair.receiver.transport->SetPeers({pair.sender.AsPeer()});
  EXPECT_TRUE(pair.sender.recorder.WaitFor([](const Seen& seen) { return seen.sent.size() == 1; }));
  EXPECT_EQ(pair.sender.recorder.With([](const Seen& seen) { return seen.sent[0].second; }), Index{1234});
  EXPECT_EQ(pair.staging.files(), FilesOf(pair.content));
  EXPECT_EQ(pair.staging.writes(), 40);
  EXPECT_GE(pair.sender.transport->stats().snapshots.send_resumes, 1u);
}

TEST(Snapshot, IsGivenUpAfterAttemptsWithoutProgress) {
  Pair pair(RandomContent({kChunk}));
  std::atomic<int> begun = 0;
  pair.receiver.hooks.receive_snapshot = [&](const SnapshotMeta&, std::string_view) {
    ++begun;
    return absl::UnavailableError("no room");
  };
  Connect({&pair.sender, &pair.receiver});
  EXPECT_EQ(pair.Send(), std::nullopt);
  EXPECT_EQ(begun, pair.sender.options.snapshot_attempts);
  EXPECT_EQ(pair.sender.recorder.With([](const Seen& seen) { return seen.NoticesWith("no room"); }), 1);
  EXPECT_EQ(pair.sender.transport->stats().snapshots.send_failures, 1u);
}

// Chunks leave each time, and none of them is kept.
TEST(Snapshot, IsGivenUpWhenTheReceiverStandsStill) {
  Pair pair(RandomContent({10 * kChunk}));
  pair.staging.FailFrom(4);
  Connect({&pair.sender, &pair.receiver});
  EXPECT_EQ(pair.Send(), std::nullopt);
  EXPECT_EQ(pair.staging.writes(), 4);
  // The one that came so far, and the attempts at that place.
  EXPECT_EQ(pair.staging.begun(), 1 + pair.sender.options.snapshot_attempts);
  EXPECT_EQ(pair.sender.recorder.With([](const Seen& seen) { return seen.NoticesWith("no room"); }), 1);
}

TEST(Snapshot, ACancelledTransferCompletesOnce) {
  Pair pair(RandomContent({1000 * kChunk}));
  pair.sender.options.snapshot_bytes_per_second = 200 * kChunk;
  Connect({&pair.sender, &pair.receiver});
  pair.sender.transport->SendSnapshot(pair.receiver.id(), Term{5});
  ASSERT_TRUE(pair.staging.WaitFor([](const Progress& now) { return now.writes >= 3; }));
  pair.sender.transport->CancelSnapshot(pair.receiver.id());
  pair.sender.transport->CancelSnapshot(pair.receiver.id());
  EXPECT_TRUE(pair.sender.recorder.WaitFor([](const Seen& seen) { return seen.sent.size() == 1; }));
  EXPECT_TRUE(pair.staging.WaitFor([](const Progress& now) { return !now.open; }));
  // With no transfer in flight there is nothing to complete.
  pair.sender.transport->CancelSnapshot(pair.receiver.id());
  pair.sender.transport->SendSnapshot(NodeId{9}, Term{5});
  EXPECT_TRUE(pair.sender.recorder.WaitFor([](const Seen& seen) { return seen.sent.size() == 2; }));
  const std::vector<std::pair<NodeId, std::optional<Index>>> both = {{pair.receiver.id(), std::nullopt},
                                                                     {NodeId{9}, std::nullopt}};
  EXPECT_EQ(pair.sender.recorder.With([](const Seen& seen) { return seen.sent; }), both);
}

TEST(Snapshot, AnImmediatelyCancelledTransferCompletesOnce) {
  Pair pair(RandomContent({kChunk}));
  Connect({&pair.sender, &pair.receiver});
  constexpr std::size_t kTimes = 100;
  for (std::size_t i = 1; i <= kTimes; ++i) {
    pair.sender.transport->SendSnapshot(pair.receiver.id(), Term{5});
    // At another point of its life each time.
    for (std::size_t turn = 0; turn < i % 10; ++turn) (void)pair.sender.transport->stats();
    pair.sender.transport->CancelSnapshot(pair.receiver.id());
    EXPECT_TRUE(pair.sender.recorder.WaitFor([&](const Seen& seen) { return seen.sent.size() >= i; }));
  }
  EXPECT_EQ(pair.sender.recorder.With([](const Seen& seen) { return seen.sent.size(); }), kTimes);
}

TEST(Snapshot, OneThatWaitsForItsTurnCanBeCancelled) {
  SnapshotStaging shelf_b;
  SnapshotStaging shelf_c;
  TestMember sender(1);
  TestMember b(2);
  TestMember c(3);
  sender.options.max_outgoing_snapshots = 1;
  sender.hooks.open_snapshot = Opens(RandomContent({kChunk}));
  b.hooks.receive_snapshot = shelf_b.Receives();
  c.hooks.receive_snapshot = shelf_c.Receives();
  Connect({&sender, &b, &c});
  shelf_b.Hold();
  sender.transport->SendSnapshot(b.id(), Term{5});
  sender.transport->SendSnapshot(c.id(), Term{5});
  sender.transport->CancelSnapshot(c.id());
  EXPECT_TRUE(sender.recorder.WaitFor([](const Seen& seen) { return seen.sent.size() == 1; }));
  EXPECT_EQ(sender.recorder.With([](const Seen& seen) { return seen.sent[0].first; }), c.id());
  shelf_b.Release();
  EXPECT_TRUE(sender.recorder.WaitFor([](const Seen& seen) { return seen.sent.size() == 2; }));
  EXPECT_EQ(sender.recorder.With([](const Seen& seen) { return seen.sent[1].second; }), Index{1234});
  EXPECT_EQ(shelf_c.begun(), 0);
}

TEST(Snapshot, ASilentReceiverIsGivenUp) {
  const testing::RawServer silent;  // Takes the connection, and then nothing.
  TestMember sender(1);
  sender.options.snapshot_idle_timeout = std::chrono::milliseconds(50);
  sender.options.snapshot_attempts = 2;
  sender.options.snapshot_retry_pause = std::chrono::milliseconds(1);
  sender.hooks.open_snapshot = Opens(RandomContent({kChunk}));
  ASSERT_TRUE(sender.Start().ok());
  sender.transport->SetPeers({{.id = NodeId{2}, .urls = {silent.url()}, .incarnation = {}}});
  sender.transport->SendSnapshot(NodeId{2}, Term{5});
  EXPECT_TRUE(sender.recorder.WaitFor([](const Seen& seen) { return seen.sent.size() == 1; }));
  EXPECT_EQ(sender.recorder.With([](const Seen& seen) { return seen.NoticesWith("went idle"); }), 1);
}

// The end starts the long timeout of the verification, which would hide a path that has died.
TEST(Snapshot, TheEndWaitsForTheLastReceipt) {
  testing::RawServer receiver;
  TestMember sender(2);  // The higher ID dials no other stream.
  sender.options.snapshot_idle_timeout = std::chrono::milliseconds(500);
  sender.options.snapshot_attempts = 100'000;
  sender.hooks.open_snapshot = Opens(RandomContent({kChunk}));
  ASSERT_TRUE(sender.Start().ok());
  sender.transport->SetPeers({{.id = NodeId{1}, .urls = {receiver.url()}, .incarnation = {}}});
  sender.transport->SendSnapshot(NodeId{1}, Term{5});
  const SnapshotPart resume = SnapshotResume{.from = {.file = 0, .offset = 0}};
  // An attempt may time out early. The last read is the only chunk.
  ASSERT_TRUE(Eventually([&] {
    return receiver.Accept() && receiver.Read() && receiver.Write(EncodeSnapshotPart(resume)) &&
           receiver.Read();
  }));
  EXPECT_FALSE(receiver.Read()) << "the end came without a receipt";
}

TEST(Snapshot, AReceiverThatNeverFinishesIsGivenUp) {
  Pair pair(RandomContent({kChunk}));
  pair.sender.options.snapshot_finish_timeout = std::chrono::milliseconds(50);
  pair.sender.options.snapshot_attempts = 1;
  pair.staging.FinishTakes(absl::InfiniteDuration());
  Connect({&pair.sender, &pair.receiver});
  EXPECT_EQ(pair.Send(), std::nullopt);
  EXPECT_EQ(pair.sender.recorder.With([](const Seen& seen) { return seen.NoticesWith("went idle"); }), 1);
  pair.staging.Release();
}

// The time is the subject here and in the next one, so they take it; a second is far more than anything else
// on the way needs.
TEST(Snapshot, VerificationMayExceedTheIdleTimeout) {
  Pair pair(RandomContent({kChunk}));
  pair.sender.options.snapshot_idle_timeout = std::chrono::seconds(1);
  pair.receiver.options.snapshot_idle_timeout = std::chrono::seconds(1);
  pair.staging.FinishTakes(absl::Seconds(3));
  Connect({&pair.sender, &pair.receiver});
  EXPECT_EQ(pair.Send(), Index{1234}) << pair.sender.recorder.notices();
  EXPECT_EQ(pair.staging.begun(), 1);
}

// One chunk would take the allowance of twice the silence.
TEST(Snapshot, AThrottledSenderDoesNotTimeOut) {
  Pair pair(RandomContent({kChunk}));
  pair.sender.options.snapshot_idle_timeout = std::chrono::seconds(1);
  pair.receiver.options.snapshot_idle_timeout = std::chrono::seconds(1);
  pair.sender.options.snapshot_bytes_per_second = kChunk / 2;
  Connect({&pair.sender, &pair.receiver});
  EXPECT_EQ(pair.Send(), Index{1234}) << pair.sender.recorder.notices();
  EXPECT_EQ(pair.staging.begun(), 1);
  EXPECT_EQ(pair.staging.files(), FilesOf(pair.content));
}

TEST(Snapshot, FailsIfItCannotBeOpenedOrRead) {
  Pair pair(RandomContent({5 * kChunk}));
  pair.sender.hooks.open_snapshot = Opens(pair.content, 2);
  Connect({&pair.sender, &pair.receiver});
  EXPECT_EQ(pair.Send(), std::nullopt);
  EXPECT_TRUE(pair.receiver.recorder.With([](const Seen& seen) { return seen.arrived.empty(); }));
  EXPECT_EQ(pair.Send(), Index{1234});  // The next one goes on behind the chunks that arrived.

  pair.sender.Stop();
  pair.sender.hooks.open_snapshot = [] { return absl::InternalError("no checkpoint"); };
  ASSERT_TRUE(pair.sender.Start().ok());
  pair.sender.transport->SetPeers({pair.receiver.AsPeer()});
  EXPECT_EQ(pair.Send(), std::nullopt);
}

TEST(Snapshot, FailsForAnUnknownPeer) {
  Pair pair(RandomContent({1}));
  Connect({&pair.sender, &pair.receiver});
  pair.sender.transport->SendSnapshot(NodeId{9}, Term{5});
  EXPECT_TRUE(pair.sender.recorder.WaitFor([](const Seen& seen) { return seen.sent.size() == 1; }));
  EXPECT_EQ(pair.sender.recorder.With([](const Seen& seen) { return seen.sent[0].second; }), std::nullopt);
}

TEST(Snapshot, OfAnotherClusterIsRejected) {
  Pair pair(RandomContent({1}));
  pair.sender.options.cluster = ClusterId{5};
  ASSERT_TRUE(pair.sender.Start().ok());
  ASSERT_TRUE(pair.receiver.Start().ok());
  pair.sender.transport->SetPeers({pair.receiver.AsPeer()});
  pair.receiver.transport->SetPeers({pair.sender.AsPeer()});
  EXPECT_EQ(pair.Send(), std::nullopt);
  EXPECT_EQ(pair.staging.begun(), 0);
  EXPECT_GE(pair.receiver.recorder.With([](const Seen& seen) { return seen.NoticesWith("cluster 5"); }), 1);
}

TEST(Snapshot, HoldsUpNeitherMessagesNorMemory) {
  Pair pair(RandomContent({64 << 20}));
  pair.sender.options.snapshot_chunk_bytes = 256 << 10;
  Connect({&pair.sender, &pair.receiver});
  pair.staging.Hold();
  pair.sender.transport->SendSnapshot(pair.receiver.id(), Term{5});
  ASSERT_TRUE(pair.staging.WaitFor([](const Progress& now) { return now.begun == 1; }));
  for (std::uint64_t i = 1; i <= 100; ++i) {
    pair.sender.transport->Send(pair.receiver.id(), testing::Numbered(i, 10000));
    pair.sender.transport->Flush();
  }
  EXPECT_TRUE(pair.receiver.recorder.WaitFor([](const Seen& seen) { return seen.messages.size() == 100; }));
  // A window of gRPC's and the kernel's buffers, but not the file.
  EXPECT_LT(pair.sender.transport->stats().snapshots.bytes_sent, 32u << 20);
  pair.staging.Release();
  EXPECT_TRUE(pair.sender.recorder.WaitFor([](const Seen& seen) { return seen.sent.size() == 1; }));
}

// The second call arrives while the disk is busy with the first: the thread that receives it must not block.
TEST(Snapshot, ASecondTransferDoesNotDelayMessages) {
  SnapshotStaging staging;
  TestMember receiver(1);  // With streams of its own, which the thread that hears of new calls serves.
  TestMember first(2);
  TestMember second(3);
  receiver.hooks.receive_snapshot = staging.Receives();
  for (TestMember* sender : {&first, &second}) {
    sender->options.snapshot_chunk_bytes = kChunk;
    sender->hooks.open_snapshot = Opens(RandomContent({100 * kChunk}));
  }
  Connect({&receiver, &first, &second});
  staging.Hold();
  first.transport->SendSnapshot(receiver.id(), Term{5});
  ASSERT_TRUE(staging.WaitFor([](const Progress& now) { return now.begun == 1; }));
  second.transport->SendSnapshot(receiver.id(), Term{6});
  for (std::uint64_t i = 1; i <= 300; ++i) {  // One after the other: the call comes meanwhile.
    first.transport->Send(receiver.id(), testing::Numbered(i));
    first.transport->Flush();
    ASSERT_TRUE(receiver.recorder.WaitFor([i](const Seen& seen) { return seen.messages.size() == i; }));
  }
  staging.Release();
  EXPECT_TRUE(second.recorder.WaitFor([](const Seen& seen) { return seen.sent.size() == 1; }));
}

TEST(Snapshot, TheRateIsLimited) {
  Pair pair(RandomContent({50 * kChunk}));
  pair.sender.options.snapshot_bytes_per_second = 250 * kChunk;
  Connect({&pair.sender, &pair.receiver});
  const auto start = std::chrono::steady_clock::now();
  EXPECT_EQ(pair.Send(), Index{1234});
  EXPECT_GE(std::chrono::steady_clock::now() - start, std::chrono::milliseconds(190));
}

TEST(Snapshot, MoreThanAllowedWaitForTheirTurn) {
  SnapshotStaging shelf_b;
  SnapshotStaging shelf_c;
  TestMember sender(1);
  TestMember b(2);
  TestMember c(3);
  sender.options.max_outgoing_snapshots = 1;
  sender.hooks.open_snapshot = Opens(RandomContent({kChunk}));
  b.hooks.receive_snapshot = shelf_b.Receives();
  c.hooks.receive_snapshot = shelf_c.Receives();
  Connect({&sender, &b, &c});
  shelf_b.Hold();
  sender.transport->SendSnapshot(b.id(), Term{5});
  ASSERT_TRUE(shelf_b.WaitFor([](const Progress& now) { return now.begun == 1; }));
  sender.transport->SendSnapshot(c.id(), Term{5});
  shelf_b.Release();
  EXPECT_TRUE(sender.recorder.WaitFor([](const Seen& seen) { return seen.sent.size() == 2; }));
  EXPECT_EQ(sender.recorder.With([](const Seen& seen) { return seen.sent[0].first; }), b.id());
  EXPECT_EQ(shelf_c.writes(), 1);
}

TEST(Snapshot, TheSecondCallForAPeerReplacesTheFirst) {
  Pair pair(RandomContent({100 * kChunk}));
  pair.sender.options.snapshot_bytes_per_second = 200 * kChunk;
  Connect({&pair.sender, &pair.receiver});
  pair.staging.Hold();  // The first transfer must not complete before the second call.
  pair.sender.transport->SendSnapshot(pair.receiver.id(), Term{5});
  EXPECT_TRUE(Eventually([&] { return pair.sender.transport->stats().snapshots.bytes_sent >= 3 * kChunk; }));
  pair.sender.transport->SendSnapshot(pair.receiver.id(), Term{6});
  pair.staging.Release();
  EXPECT_TRUE(pair.receiver.recorder.WaitFor([](const Seen& seen) { return !seen.arrived.empty(); }));
  EXPECT_TRUE(pair.sender.recorder.WaitFor([](const Seen& seen) { return !seen.sent.empty(); }));
  EXPECT_EQ(pair.receiver.recorder.With([](const Seen& seen) { return seen.arrived.at(0).term; }), Term{6});
  EXPECT_EQ(pair.receiver.recorder.With([](const Seen& seen) { return seen.arrived.size(); }), 1u);
  EXPECT_EQ(pair.sender.recorder.With([](const Seen& seen) { return seen.sent.size(); }), 1u);
}

TEST(Snapshot, StopsInTheMiddle) {
  Pair pair(RandomContent({1000 * kChunk}));
  pair.sender.options.snapshot_bytes_per_second = 100 * kChunk;
  Connect({&pair.sender, &pair.receiver});
  pair.sender.transport->SendSnapshot(pair.receiver.id(), Term{5});
  ASSERT_TRUE(pair.staging.WaitFor([](const Progress& now) { return now.writes >= 2; }));
  pair.sender.Stop();
  EXPECT_TRUE(pair.staging.WaitFor(
      [](const Progress& now) { return !now.open; }));  // The receiver lets go of its sink.
  pair.receiver.Stop();
  EXPECT_TRUE(pair.sender.recorder.With([](const Seen& seen) { return seen.sent.empty(); }));
}

// A sender written by hand.
class RawSnapshot : public ::testing::Test {
 protected:
  RawSnapshot() { receiver.hooks.receive_snapshot = staging.Receives(); }

  void SetUp() override {
    ASSERT_TRUE(receiver.Start().ok());
    receiver.transport->SetPeers(
        {{.id = NodeId{1}, .urls = {}, .incarnation = {}}, {.id = NodeId{3}, .urls = {}, .incarnation = {}}});
  }

  SnapshotBegin Begin(std::uint64_t from = 1, std::uint64_t term = 5) const {
    return {.hello = {.cluster = receiver.options.cluster,
                      .member = NodeId{from},
                      .receiver = receiver.id(),
                      .incarnation = Incarnation{from}},
            .term = Term{term},
            .meta = content.meta,
            .manifest = content.Manifest()};
  }

  SnapshotChunk Chunk(std::size_t offset, std::size_t length) const {
    return {.at = {.file = 0, .offset = offset},
            .bytes = Payload::FromString(content.files[0].second.substr(offset, length))};
  }

  static grpc::StatusCode EndOf(RawCall& call) {
    while (call.Read()) {
    }
    return call.Finish().error_code();
  }

  const SnapshotContent content = RandomContent({2 * kChunk});
  SnapshotStaging staging;
  TestMember receiver{2};
};

TEST_F(RawSnapshot, ADamagedChunkIsRejectedAndNotWritten) {
  RawCall call(receiver.port(), testing::kSnapshotMethod);
  ASSERT_TRUE(call.Write(EncodeSnapshotPart(Begin())));
  ASSERT_TRUE(call.Read());
  ASSERT_TRUE(call.Write(EncodeSnapshotPart(Chunk(0, kChunk))));
  std::string damaged = Flatten(EncodeSnapshotPart(Chunk(kChunk, kChunk)));
  damaged[damaged.size() - 10] = static_cast<char>(damaged[damaged.size() - 10] ^ 1);
  call.Write(damaged);
  EXPECT_EQ(EndOf(call), grpc::StatusCode::DATA_LOSS);
  EXPECT_EQ(staging.writes(), 1);
  EXPECT_TRUE(staging.WaitFor([](const Progress& now) { return !now.open; }));
}

TEST_F(RawSnapshot, AChunkOutOfPlaceIsRejected) {
  RawCall call(receiver.port(), testing::kSnapshotMethod);
  ASSERT_TRUE(call.Write(EncodeSnapshotPart(Begin())));
  ASSERT_TRUE(call.Read());
  call.Write(EncodeSnapshotPart(Chunk(1, kChunk)));
  EXPECT_EQ(EndOf(call), grpc::StatusCode::ABORTED);
  EXPECT_EQ(staging.writes(), 0);
}

TEST_F(RawSnapshot, AnEndThatComesTooEarlyIsRejected) {
  RawCall call(receiver.port(), testing::kSnapshotMethod);
  ASSERT_TRUE(call.Write(EncodeSnapshotPart(Begin())));
  ASSERT_TRUE(call.Read());
  ASSERT_TRUE(call.Write(EncodeSnapshotPart(Chunk(0, kChunk))));
  call.Write(EncodeSnapshotPart(SnapshotEnd{}));
  EXPECT_EQ(EndOf(call), grpc::StatusCode::FAILED_PRECONDITION);
  EXPECT_TRUE(receiver.recorder.With([](const Seen& seen) { return seen.arrived.empty(); }));
}

TEST_F(RawSnapshot, AnIdleSenderTimesOut) {
  receiver.Stop();
  receiver.options.snapshot_idle_timeout = std::chrono::milliseconds(50);
  SetUp();
  // A call may time out before its chunk arrives.
  for (int calls = 1; calls <= 50 && staging.writes() == 0; ++calls) {
    RawCall call(receiver.port(), testing::kSnapshotMethod);
    if (call.Write(EncodeSnapshotPart(Begin())) && call.Read())
      call.Write(EncodeSnapshotPart(Chunk(0, kChunk)));
    ASSERT_TRUE(
        receiver.recorder.WaitFor([&](const Seen& seen) { return seen.NoticesWith("went idle") == calls; }));
    call.Read();  // The chunk's receipt, if it came in time.
    EXPECT_FALSE(call.Read());
    ASSERT_TRUE(staging.WaitFor([](const Progress& now) { return !now.open; }));  // The next one may have it.
  }
  EXPECT_EQ(staging.writes(), 1);
}

TEST_F(RawSnapshot, NothingBeforeTheBeginning) {
  for (const SnapshotPart& part : {SnapshotPart(Chunk(0, 1)), SnapshotPart(SnapshotEnd{})}) {
    RawCall call(receiver.port(), testing::kSnapshotMethod);
    call.Write(EncodeSnapshotPart(part));
    EXPECT_EQ(EndOf(call), grpc::StatusCode::FAILED_PRECONDITION);
  }
  EXPECT_EQ(staging.begun(), 0);
}

TEST_F(RawSnapshot, ALaterTermTakesThePlaceOfAnEarlierOne) {
  RawCall old_leader(receiver.port(), testing::kSnapshotMethod);
  ASSERT_TRUE(old_leader.Write(EncodeSnapshotPart(Begin(1, 5))));
  ASSERT_TRUE(old_leader.Read());
  RawCall new_leader(receiver.port(), testing::kSnapshotMethod);
  ASSERT_TRUE(new_leader.Write(EncodeSnapshotPart(Begin(3, 6))));
  ASSERT_TRUE(new_leader.Read());
  EXPECT_FALSE(old_leader.Read());
  RawCall old_again(receiver.port(), testing::kSnapshotMethod);
  old_again.Write(EncodeSnapshotPart(Begin(1, 5)));
  EXPECT_EQ(EndOf(old_again), grpc::StatusCode::ABORTED);
  EXPECT_TRUE(new_leader.Write(EncodeSnapshotPart(Chunk(0, kChunk))));
  EXPECT_TRUE(staging.WaitFor([](const Progress& now) { return now.writes == 1; }));
}

}  // namespace
}  // namespace cairn::raft
