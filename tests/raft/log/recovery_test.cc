#include "raft/log/recovery.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <cstdint>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "raft/base/rng.h"
#include "raft/base/status.h"
#include "raft/log/format.h"
#include "raft/log/segmented_log.h"
#include "tests/raft/log/log_script.h"
#include "tests/raft/log/searches.h"
#include "tests/raft/log/test_disks.h"
#include "tests/sim/sim_disk.h"

namespace cairn::raft {
namespace {

using ::testing::HasSubstr;

// R51, R47: the power goes at each operation; the log is one of the two that are legal.
TEST(LogCrash, RecoversFromACrashAtEveryOperation) { EXPECT_EQ(CrashAtEveryOperation(), ""); }
TEST(LogCrash, RecoversFromACrashDuringRecoveryAfterAKill) { EXPECT_EQ(CrashInRecoveryAfterAKill(), ""); }
TEST(LogCrash, RecoversFromACrashDuringRecoveryAfterAnyCrash) {
  EXPECT_EQ(CrashInRecoveryAfterAnyCrash(), "");
}
TEST(LogCrash, AfterAnErrorNothingIsAcknowledgedAndNothingIsLost) { EXPECT_EQ(FailAtEveryOperation(), ""); }
// R53, the log's part.
TEST(LogCrash, AFullDiskLosesNothing) { EXPECT_EQ(FillTheDisk(), ""); }

// R54, R48: the log's part; damage with good records behind it is an error, a torn tail is cut.
TEST(LogDamage, EveryFlippedBitIsReportedOrInTheTornTail) { EXPECT_EQ(FlipEveryBit(false), ""); }
TEST(LogDamage, EveryFlippedBitBeforeASyncMarkerIsReported) { EXPECT_EQ(FlipEveryBit(true), ""); }
TEST(LogDamage, EverySectorOfNoiseIsReportedOrInTheTornTail) { EXPECT_EQ(NoiseInEverySector(false), ""); }
TEST(LogDamage, EverySectorOfNoiseBeforeASyncMarkerIsReported) { EXPECT_EQ(NoiseInEverySector(true), ""); }
TEST(LogDamage, WithoutASyncMarkerDamageLooksLikeATornTail) { EXPECT_EQ(LoseSyncMarker(), ""); }

TEST(LogRecovery, TornTailsOfEveryLengthAreCut) { EXPECT_EQ(TearAtEveryLength(), ""); }
TEST(LogRecovery, PagesInAnyOrderAreATornTailAndACutBatchStaysCut) {
  EXPECT_EQ(PagesOfABatchThatWasCut(), "");
}
TEST(LogRecovery, PagesInAnyOrderAreNotCompletedByAnotherBatch) { EXPECT_EQ(PagesOfAnotherBatch(), ""); }
TEST(LogRecovery, RecycledSegmentsNeverShowOldRecords) { EXPECT_EQ(OldFramesInARecycledSegment(), ""); }

// Three segments, each with two entries.
std::vector<std::string> WriteSegments(SimDisk& disk) {
  const SegmentedLog::Opened opened = SegmentedLog::Open(disk, kSmall).value();
  std::vector<std::string> names;
  for (std::uint64_t index = 1; index <= 6; index += 2) {
    const LogWrite write{
        .number = WriteNumber{index}, .hard_state = {}, .entries = MakeEntries(index, 2, 1, 1500)};
    EXPECT_TRUE(opened.log->Write({&write, 1}).ok());
    names.push_back(SegmentName(Generation{index / 2 + 1}));
    EXPECT_TRUE(disk.Exists(names.back()));
  }
  return names;
}

TEST(LogRecovery, AMissingSegmentIsCorruption) {
  SimDisk disk;
  const std::vector<std::string> segments = WriteSegments(disk);
  ASSERT_TRUE(disk.Remove(segments[1]).ok());
  const absl::Status status = SegmentedLog::Open(disk, kSmall).status();
  EXPECT_TRUE(IsCorruption(status)) << status;
  EXPECT_THAT(std::string(MessageOf(status)), HasSubstr(segments[1] + ", is missing"));
}

TEST(LogRecovery, ARenamedSegmentIsCorruption) {
  SimDisk disk;
  const std::vector<std::string> segments = WriteSegments(disk);
  disk.Put(segments[2], disk.Contents(segments[1]));
  const absl::Status status = Recover(disk).status();
  EXPECT_TRUE(IsCorruption(status)) << status;
  EXPECT_THAT(std::string(MessageOf(status)), HasSubstr(segments[2]));
}

TEST(LogRecovery, ATruncatedSealedSegmentIsCorruption) {
  SimDisk disk;
  const std::vector<std::string> segments = WriteSegments(disk);
  disk.Put(segments[1], disk.Contents(segments[1]).substr(0, 5000));
  const absl::Status status = Recover(disk).status();
  EXPECT_TRUE(IsCorruption(status)) << status;
  EXPECT_THAT(std::string(MessageOf(status)), HasSubstr("offset 5000"));
}

TEST(LogRecovery, ATruncatedSealedSegmentWithoutASizeIsCorruption) {
  SimDisk disk;
  const std::string name = WriteSegments(disk)[1];
  SegmentHeader header = DecodeSegmentHeader(disk.Contents(name)).value();
  header.bytes = 0;  // As a repair writes it.
  disk.Put(name, EncodeSegmentHeader(header) + disk.Contents(name).substr(kSegmentHeaderBytes, 904));
  EXPECT_THAT(std::string(MessageOf(Recover(disk).status())), HasSubstr("offset 5000: the file is cut"));
}

TEST(LogRecovery, ATruncatedLastSegmentIsCorruption) {
  SimDisk disk;
  const std::string last = WriteSegments(disk).back();
  const std::string whole = disk.Contents(last);
  for (std::uint64_t size = kSegmentHeaderBytes; size < whole.size(); size += kFrameAlignment) {
    disk.Put(last, whole.substr(0, size));
    const absl::Status status = Recover(disk).status();
    ASSERT_TRUE(IsCorruption(status)) << size << ": " << status;
    EXPECT_THAT(std::string(MessageOf(status)), HasSubstr("offset " + std::to_string(size)));
  }
}

TEST(LogRecovery, CorruptionLeavesTheFilesUnchanged) {
  SimDisk disk;
  const std::vector<std::string> segments = WriteSegments(disk);
  disk.FlipBit(segments[0], kSegmentHeaderBytes + 70, 1);
  const std::size_t operations = disk.operations().size();
  EXPECT_FALSE(SegmentedLog::Open(disk, kSmall).ok());
  EXPECT_EQ(disk.operations().size(), operations);
}

TEST(SealedSegments, AreCheckedWhileTheLogIsOpen) {
  SimDisk disk;
  const std::vector<std::string> segments = WriteSegments(disk);
  EXPECT_EQ(*SealedSegments(disk), std::vector({segments[0], segments[1]}));
  EXPECT_TRUE(CheckSealedSegment(disk, segments[1]).ok());
  disk.FlipBit(segments[1], kSegmentHeaderBytes + 700, 1);
  EXPECT_TRUE(CheckSealedSegment(disk, segments[0]).ok());
  const absl::Status status = CheckSealedSegment(disk, segments[1]);
  EXPECT_TRUE(IsCorruption(status)) << status;
  EXPECT_THAT(std::string(MessageOf(status)), HasSubstr(segments[1] + ": damaged at offset"));
}

TEST(SealedSegments, ObsoleteOnesAreIgnored) {
  SimDisk disk;
  const std::vector<std::string> segments = WriteSegments(disk);
  const std::string& last = segments.back();
  const SegmentedLog::Opened opened = SegmentedLog::Open(disk, kSmall).value();
  const std::string before = disk.Contents(last);
  ASSERT_TRUE(opened.log->Reset({Term{1}, Index{100}}).ok());
  disk.Put(last, before);  // As it is until the log has removed it.
  EXPECT_EQ(*SealedSegments(disk), std::vector({last}));
  disk.FlipBit(last, kSegmentHeaderBytes + 70, 1);
  EXPECT_EQ(CheckSealedSegment(disk, last), absl::OkStatus());
}

TEST(SealedSegments, OneThatWasReleasedMeanwhileIsNotDamaged) {
  SimDisk disk;
  const std::vector<std::string> segments = WriteSegments(disk);
  disk.FlipBit(segments[0], kSegmentHeaderBytes + 700, 1);
  ASSERT_TRUE(disk.Rename(segments[0], SpareName(9)).ok());
  EXPECT_EQ(CheckSealedSegment(disk, segments[0]), absl::OkStatus());
}

absl::Status Write(SegmentedLog& log, Entry entry) {
  const LogWrite write{.number = {}, .hard_state = {}, .entries = {std::move(entry)}};
  return log.Write({&write, 1});
}

void WriteBatches(SegmentedLog& log, std::uint64_t count) {
  for (std::uint64_t index = 1; index <= count; ++index) {
    EXPECT_TRUE(Write(log, MakeEntry(index, 1, 200)).ok());
  }
}

TEST(OpenSegment, CheckAgreesWithRecovery) {
  SimDisk disk;
  const SegmentedLog::Opened opened = SegmentedLog::Open(disk, kSmall).value();
  WriteBatches(*opened.log, 3);
  const std::string name = OpenSegment(disk).value();
  for (const bool marked : {false, true}) {
    ASSERT_TRUE(!marked || opened.log->PrepareSpares().ok());
    int damaged = 0;
    for (std::uint64_t offset = kSegmentHeaderBytes; offset < kSegmentHeaderBytes + 1500; ++offset) {
      disk.FlipBit(name, offset, 3);
      const bool found = IsCorruption(CheckOpenSegment(disk, name));
      EXPECT_EQ(found, IsCorruption(Recover(disk).status())) << "offset " << offset << ", marked " << marked;
      damaged += found ? 1 : 0;
      disk.FlipBit(name, offset, 3);
    }
    EXPECT_GT(damaged, 400);
  }
}

// With marks between the batches: a read may see one that is gone by the time it gets to a later batch.
TEST(OpenSegment, IsWholeWhileItIsWritten) {
  TestDisk disk(DiskKind::kPosix);
  const SegmentedLog::Opened opened =
      SegmentedLog::Open(*disk, {.segment_bytes = 64 << 10, .spare_segments = 1}).value();
  std::atomic<bool> written = false;
  const std::jthread writer([&] {
    for (std::uint64_t index = 1; index <= 500; ++index) {
      EXPECT_TRUE(Write(*opened.log, MakeEntry(index, 1, 200)).ok());
      EXPECT_TRUE(index % 2 == 0 || opened.log->PrepareSpares().ok());
    }
    written = true;
  });
  while (!written) ASSERT_EQ(CheckOpenSegment(*disk, OpenSegment(*disk).value()), absl::OkStatus());
}

// The disk has lost the write of the second batch, so the mark that it was to overwrite still stands.
TEST(LogDamage, FramesAfterASyncMarkerAreCorruption) {
  for (const bool idle : {false, true}) {
    SimDisk disk;
    const SegmentedLog::Opened opened = SegmentedLog::Open(disk, kSmall).value();
    const std::string name = SegmentName(Generation{1});
    WriteBatches(*opened.log, 1);
    ASSERT_EQ(opened.log->PrepareSpares(), absl::OkStatus());
    const std::string marked = disk.Contents(name);
    const std::uint64_t begin = Recover(disk).value().end;
    ASSERT_EQ(Write(*opened.log, MakeEntry(2, 1, 200)), absl::OkStatus());
    const std::uint64_t bytes = Recover(disk).value().end - begin;
    ASSERT_EQ(idle ? opened.log->PrepareSpares() : Write(*opened.log, MakeEntry(3, 1, 200)),
              absl::OkStatus());
    disk.Put(name, std::string(disk.Contents(name)).replace(begin, bytes, marked, begin, bytes));

    for (const absl::Status& status : {Recover(disk).status(), CheckOpenSegment(disk, name)}) {
      EXPECT_TRUE(IsCorruption(status)) << status;
      EXPECT_THAT(std::string(MessageOf(status)), HasSubstr("offset " + std::to_string(begin)));
    }
  }
}

// The last segment is scanned in pieces, which the small segments of the other tests do not exceed.
TEST(LogDamage, ALargeSegmentIsReadWholeAndAGapInItIsCorruption) {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    SCOPED_TRACE(seed);
    Rng rng(seed);
    SimDisk disk;
    LogOptions options = kSmall;
    options.segment_bytes = 2 << 20;
    const SegmentedLog::Opened opened = SegmentedLog::Open(disk, options).value();
    std::vector<std::uint64_t> begins;
    for (std::uint64_t index = 1; index <= 5; ++index) {
      begins.push_back(Recover(disk).value().end);
      ASSERT_EQ(Write(*opened.log, MakeEntry(index, 1, rng.Between(1, 400'000))), absl::OkStatus());
      ASSERT_EQ(Recover(disk).value().contents.entries.size(), index);
    }
    const std::string name = SegmentName(Generation{1});
    const std::uint64_t begin = begins[rng.Below(4)];
    const std::uint64_t bytes = begins.back() - begin;
    disk.Put(name, std::string(disk.Contents(name)).replace(begin, bytes, bytes, '\0'));
    for (const absl::Status& status : {Recover(disk).status(), CheckOpenSegment(disk, name)}) {
      EXPECT_TRUE(IsCorruption(status)) << status;
      EXPECT_THAT(std::string(MessageOf(status)), HasSubstr("offset " + std::to_string(begin)));
    }
  }
}

// A value that is full of marks with a high number, of each generation and with the salt that a client might
// guess, at every alignment that it may get in the file.
Entry EntryThatLooksLikeFrames(std::uint64_t index) {
  std::string value;
  for (std::uint64_t generation = 1; generation <= 4; ++generation) {
    std::string mark(kFrameHeaderBytes + kRecordAlignment, '\0');
    EncodeFrameHeader({.kind = FrameHeader::Kind::kSyncMarker,
                       .generation = Generation{generation},
                       .batch = BatchNumber{1000}},
                      mark.data());
    for (std::uint64_t i = 0; i < kFrameAlignment / kRecordAlignment; ++i) value += mark;
  }
  Entry entry = MakeEntry(index, 1, 0);
  entry.payload = Payload::FromString(std::move(value));
  return entry;
}

TEST(LogRecovery, AnOldValueInARecycledFileIsNoFrame) {
  SimDisk disk;
  const SegmentedLog::Opened opened = SegmentedLog::Open(disk, kSmall).value();
  ASSERT_EQ(Write(*opened.log, EntryThatLooksLikeFrames(1)), absl::OkStatus());
  ASSERT_EQ(Write(*opened.log, MakeEntry(2, 1, 3900)), absl::OkStatus());  // Fills the second segment.
  ASSERT_EQ(opened.log->ReleaseUpTo(Index{1}), absl::OkStatus());
  ASSERT_EQ(Write(*opened.log, MakeEntry(3, 1, 10)), absl::OkStatus());
  const std::string recycled = disk.Contents(SegmentName(Generation{3}));
  ASSERT_NE(recycled.find("fram", kSegmentHeaderBytes + 2000), std::string::npos) << "the value is gone";
  EXPECT_EQ(Recover(disk).status(), absl::OkStatus());
  EXPECT_EQ(CheckOpenSegment(disk, SegmentName(Generation{3})), absl::OkStatus());
}

TEST(LogRecovery, AValueInATornBatchIsNoFrame) {
  SimDisk disk;
  const SegmentedLog::Opened opened = SegmentedLog::Open(disk, kSmall).value();
  ASSERT_EQ(Write(*opened.log, EntryThatLooksLikeFrames(1)), absl::OkStatus());
  disk.FlipBit(SegmentName(Generation{1}), kSegmentHeaderBytes, 0);
  const absl::StatusOr<RecoveredLog> recovery = Recover(disk);
  ASSERT_EQ(recovery.status(), absl::OkStatus());
  EXPECT_TRUE(recovery->contents.torn_tail.has_value());
}

TEST(LogRecovery, TwoLogsHaveDifferentSalts) {
  const auto salt_of_a_new_log = [] {
    SimDisk disk;
    EXPECT_TRUE(SegmentedLog::Open(disk, {.segment_bytes = 8192}).ok());
    return Recover(disk).value().salt;
  };
  EXPECT_NE(salt_of_a_new_log(), salt_of_a_new_log());
}

TEST(LogRecovery, ANewerFormatIsRejectedButIsNotCorruption) {
  SimDisk disk;
  ASSERT_TRUE(SegmentedLog::Open(disk, kSmall).ok());
  std::string file = disk.Contents(SegmentName(Generation{1}));
  file[8] = static_cast<char>(kFormatVersion + 1);
  StoreHeaderChecksum(file.data(), kSegmentHeaderBytes);
  disk.Put(SegmentName(Generation{1}), file);
  const absl::Status status = SegmentedLog::Open(disk, kSmall).status();
  EXPECT_TRUE(absl::IsFailedPrecondition(status)) << status;
}

}  // namespace
}  // namespace cairn::raft
