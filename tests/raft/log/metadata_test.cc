#include "raft/log/metadata.h"

#include <absl/strings/escaping.h>
#include <gtest/gtest.h>

#include "raft/log/rebuild.h"
#include "raft/log/recovery.h"
#include "raft/log/segmented_log.h"
#include "tests/sim/sim_disk.h"

namespace cairn::raft {
namespace {

class LogMetadataTest : public ::testing::Test {
 protected:
  static constexpr LogOptions kWithMetadata{.segment_bytes = 8192, .salt = Salt{1}, .keep_metadata = true};
  static constexpr HardState kVote{Term{2}, NodeId{3}};

  // Three segments; the vote is in the last batch.
  void SetUp() override {
    const auto log = SegmentedLog::Open(disk_, kWithMetadata).value().log;
    for (std::uint64_t index = 1; index <= 3; ++index) {
      const Entry entry{.id = {Term{1}, Index{index}},
                        .kind = EntryKind::kCommand,
                        .time = {},
                        .proposal = {},
                        .payload = Payload::FromString(std::string(3000, 'x'))};
      const LogWrite write{.number = {}, .hard_state = {}, .entries = {entry}};
      ASSERT_TRUE(log->Write({&write, 1}).ok());
    }
    const LogWrite vote{.number = {}, .hard_state = kVote, .entries = {}};
    ASSERT_TRUE(log->Write({&vote, 1}).ok());
    disk_.LosePower({});
  }

  SimDisk disk_;
  const std::string last_ = SegmentName(Generation{3});
};

TEST_F(LogMetadataTest, FormatIsFixed) {
  ASSERT_TRUE(SegmentedLog::Open(disk_, kWithMetadata).ok());
  const std::string& bytes = disk_.Contents(kLogMetadataFile);
  EXPECT_EQ(absl::BytesToHexString(bytes.substr(0, 48)),
            "636169726e6d6431"
            "0200000000000000"
            "0300000000000000"
            "0300000000000000"
            "0500000000000000"
            "db88c4eb6beb138c");
  EXPECT_EQ(bytes.substr(4096), bytes.substr(0, 48));
}

TEST_F(LogMetadataTest, EitherRecordHasTheVote) {
  for (const std::uint64_t offset : {8U, 4096U + 8}) {
    disk_.FlipBit(kLogMetadataFile, offset, 4);
    EXPECT_EQ(ReadLogMetadata(disk_).value().value().hard_state, kVote);
    disk_.FlipBit(kLogMetadataFile, offset, 4);
  }
}

TEST_F(LogMetadataTest, RevealsALostTail) {
  disk_.Put(last_, disk_.Contents(last_).substr(0, 4096) + std::string(4096, '\0'));
  EXPECT_TRUE(absl::IsDataLoss(Recover(disk_).status()));
  ASSERT_TRUE(disk_.Remove(last_).ok());
  EXPECT_TRUE(absl::IsDataLoss(Recover(disk_).status()));
}

TEST_F(LogMetadataTest, KeepsAVoteWhoseBatchIsDamagedAndWritesItAgain) {
  disk_.FlipBit(last_, Recover(disk_).value().last_batch.offset + 8, 0);
  EXPECT_EQ(SegmentedLog::Open(disk_, kWithMetadata).value().contents.hard_state, kVote);
  ASSERT_TRUE(disk_.Remove(kLogMetadataFile).ok());
  EXPECT_EQ(Recover(disk_).value().contents.hard_state, kVote);
}

TEST_F(LogMetadataTest, CatchesUpWithAVersionThatDoesNotWriteIt) {
  const LogWrite vote{.number = {}, .hard_state = HardState{Term{9}, NodeId{1}}, .entries = {}};
  ASSERT_TRUE(SegmentedLog::Open(disk_, {.segment_bytes = 8192}).value().log->Write({&vote, 1}).ok());
  EXPECT_EQ(SegmentedLog::Open(disk_, kWithMetadata).value().contents.hard_state, vote.hard_state);
  EXPECT_EQ(ReadLogMetadata(disk_).value().value().hard_state, vote.hard_state);
}

// The entries of a deposed leader can reach beyond the state that a repair fetches.
TEST_F(LogMetadataTest, RebuildReplacesALogThatBeginsAfterTheState) {
  constexpr EntryId kBase{Term{2}, Index{1}};
  ASSERT_TRUE(disk_.Remove(SegmentName(Generation{1})).ok());
  ASSERT_TRUE(RebuildLog(disk_, {Term{1}, Index{1}}).ok());
  EXPECT_EQ(Recover(disk_).value().contents.entries.size(), 2U) << "without a gap, the log is kept";

  ASSERT_TRUE(disk_.Remove(SegmentName(Generation{2})).ok());
  ASSERT_TRUE(disk_.SyncDirectory().ok());
  for (std::uint64_t run = 0; run < 160; ++run) {
    const std::unique_ptr<SimDisk> disk = disk_.Clone();
    disk->CrashAt(disk->operations_begun() + run / 10);
    const bool finished = RebuildLog(*disk, kBase).ok();
    disk->LosePower({.writes = Survival::Writes::kPages, .names = Survival::Names::kSome, .seed = run});
    ASSERT_TRUE(finished || RebuildLog(*disk, kBase).ok());
    const LogContents contents = SegmentedLog::Open(*disk, kWithMetadata).value().contents;
    ASSERT_EQ(contents.base, kBase);
    ASSERT_EQ(contents.hard_state, kVote);
  }
}

TEST_F(LogMetadataTest, RebuildResumesAfterACrashAtAnyOperation) {
  constexpr EntryId kBase{Term{2}, Index{10}};
  disk_.FlipBit(last_, 5000, 0);
  for (std::uint64_t run = 0; run < 160; ++run) {
    const std::unique_ptr<SimDisk> disk = disk_.Clone();
    disk->CrashAt(disk->operations_begun() + run / 10);
    const bool finished = RebuildLog(*disk, kBase).ok();
    EXPECT_TRUE(finished || run < 150) << "the rebuild has more operations than are tried";
    disk->LosePower({.writes = Survival::Writes::kPages, .names = Survival::Names::kSome, .seed = run});
    ASSERT_TRUE(finished || RebuildLog(*disk, kBase).ok());
    const LogContents contents = SegmentedLog::Open(*disk, kWithMetadata).value().contents;
    EXPECT_EQ(contents.base, kBase);
    EXPECT_EQ(contents.hard_state, kVote);
    EXPECT_EQ(disk->Contents(kDamagedSegmentFile), disk_.Contents(last_));
  }
}

// Recovery would take the vote from the metadata, which hides a segment that lacks it.
TEST_F(LogMetadataTest, ARebuiltSegmentHasTheVoteWithoutTheMetadata) {
  disk_.FlipBit(last_, 5000, 0);
  ASSERT_TRUE(RebuildLog(disk_, {Term{2}, Index{10}}).ok());
  ASSERT_TRUE(disk_.Remove(kLogMetadataFile).ok());
  EXPECT_EQ(Recover(disk_).value().contents.hard_state, kVote);
}

TEST_F(LogMetadataTest, RebuildAfterAFailedOperationIsDurable) {
  constexpr EntryId kBase{Term{2}, Index{10}};
  disk_.FlipBit(SegmentName(Generation{1}), 5000, 0);
  for (std::uint64_t operation = 0; operation < 16; ++operation) {
    const std::unique_ptr<SimDisk> disk = disk_.Clone();
    disk->FailAt(disk->operations_begun() + operation, absl::InternalError("I/O error"));
    const bool finished = RebuildLog(*disk, kBase).ok();
    disk->KillProcess();
    ASSERT_TRUE(finished || RebuildLog(*disk, kBase).ok());
    disk->LosePower({});
    EXPECT_EQ(Recover(*disk).status(), absl::OkStatus()) << "operation " << operation;
  }
}

}  // namespace
}  // namespace cairn::raft
