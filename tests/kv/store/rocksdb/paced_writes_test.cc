#include "kv/store/rocksdb/paced_writes.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "tests/kv/store/temp_directory.h"

namespace cairn::kv::test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// A writer and its disk, on a simulated clock.
struct PacedLoad {
  milliseconds latency;
  double bytes_per_second;  // Of the disk.
  PieceSize size = {};
  PieceSize::Clock::time_point now{seconds(1)};
  std::size_t largest = 0;

  // Returns how long it took.
  PieceSize::Clock::duration Write(std::size_t bytes) {
    const PieceSize::Clock::time_point began = now;
    for (std::size_t written = 0; written < bytes;) {
      const std::size_t piece = size.bytes();
      const std::chrono::duration<double> transfer(static_cast<double>(piece) / bytes_per_second);
      const auto until = now + latency + std::chrono::duration_cast<PieceSize::Clock::duration>(transfer);
      size.Waited(std::exchange(now, until), until);
      largest = std::max(largest, piece);
      written += piece;
    }
    return now - began;
  }
};

TEST(PieceSize, StaysSmallWhileTheDiskIsMostlyIdle) {
  PacedLoad load{.latency = milliseconds(3), .bytes_per_second = 100e6};
  for (int flush = 0; flush < 100; ++flush) {
    load.Write(32 << 20);
    load.now += seconds(1);
  }
  EXPECT_EQ(load.largest, PieceSize::kSmallest);
}

TEST(PieceSize, GrowsUntilADiskWithHighLatencyIsUsedWellAndShrinksAfterwards) {
  PacedLoad load{.latency = milliseconds(10), .bytes_per_second = 200e6};
  load.Write(2'000'000'000);
  EXPECT_LT(load.Write(2'000'000'000), seconds(13));  // The disk needs 10 s, and the smallest pieces 86 s.
  EXPECT_EQ(load.largest, PieceSize::kLargest);

  load.now += seconds(10);
  load.Write(1);
  EXPECT_EQ(load.size.bytes(), PieceSize::kSmallest);
}

// Records how many bytes a file had at each RangeSync().
class WriteBackRecorder final : public rocksdb::FileSystemWrapper {
 public:
  WriteBackRecorder() : FileSystemWrapper(rocksdb::FileSystem::Default()) {}
  [[nodiscard]] const char* Name() const override { return "WriteBackRecorder"; }

  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* debug) override {
    EXPECT_TRUE(options.strict_bytes_per_sync) << "RangeSync() would not wait";
    rocksdb::IOStatus status = target()->NewWritableFile(path, options, file, debug);
    if (status.ok()) *file = std::make_unique<Recorded>(*this, std::move(*file));
    return status;
  }

  std::vector<std::uint64_t> sizes;
  bool fails = false;

 private:
  struct Recorded final : rocksdb::FSWritableFileOwnerWrapper {
    Recorded(WriteBackRecorder& recorder, std::unique_ptr<rocksdb::FSWritableFile> file)
        : FSWritableFileOwnerWrapper(std::move(file)), recorder(recorder) {}
    rocksdb::IOStatus RangeSync(std::uint64_t offset, std::uint64_t bytes, const rocksdb::IOOptions& options,
                                rocksdb::IODebugContext* debug) override {
      recorder.sizes.push_back(GetFileSize(options, debug));
      EXPECT_EQ(offset + bytes, recorder.sizes.back());
      return recorder.fails ? rocksdb::IOStatus::IOError("write-back") : rocksdb::IOStatus::OK();
    }
    WriteBackRecorder& recorder;
  };
};

class PacedWrites : public testing::Test {
 protected:
  void SetUp() override { ASSERT_TRUE(paced_->NewWritableFile(path_, {}, &file_, nullptr).ok()); }

  const TempDirectory directory_;
  const std::string path_ = directory_.path() + "/table";
  const std::shared_ptr<WriteBackRecorder> disk_ = std::make_shared<WriteBackRecorder>();
  const std::shared_ptr<rocksdb::FileSystem> paced_ = WithPacedWrites(disk_);
  std::unique_ptr<rocksdb::FSWritableFile> file_;
};

TEST_F(PacedWrites, EachPieceIsStartedAndAwaitedBeforeTheNextIsWritten) {
  constexpr std::uint64_t kPiece = PieceSize::kSmallest;
  std::string content;
  while (content.size() < 2 * kPiece + 1000) content += std::to_string(content.size());

  ASSERT_TRUE(file_->Append(content.substr(0, 100), {}, nullptr).ok());
  ASSERT_TRUE(file_->Append(content.substr(100), {}, nullptr).ok());

  EXPECT_EQ(disk_->sizes, std::vector({kPiece, kPiece, 2 * kPiece, 2 * kPiece}));
  std::string written;
  ASSERT_TRUE(rocksdb::ReadFileToString(rocksdb::Env::Default(), path_, &written).ok());
  EXPECT_TRUE(written == content);
}

// The kernel reports it only once, so the final sync would succeed.
TEST_F(PacedWrites, AFailedWriteBackFailsTheWrite) {
  disk_->fails = true;
  EXPECT_TRUE(file_->Append(std::string(PieceSize::kSmallest + 1, 'x'), {}, nullptr).IsIOError());
}

}  // namespace
}  // namespace cairn::kv::test
