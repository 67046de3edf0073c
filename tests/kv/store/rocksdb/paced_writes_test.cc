#include "kv/store/rocksdb/paced_writes.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "tests/kv/store/temp_directory.h"

namespace cairn::kv::test {
namespace {

class PacedWrites : public testing::Test {
 protected:
  using Kibibytes = std::vector<std::uint64_t>;

  // Returns the size of the file at each write-back.
  Kibibytes WriteFile(std::uint64_t kibibytes, int latency_ms, const rocksdb::IOOptions& options = {}) {
    latency_ = std::chrono::milliseconds(latency_ms);
    sizes_.clear();
    std::string content;
    while (content.size() < kibibytes << 10) content += std::to_string(content.size());
    const std::string path = directory_.path() + "/table";
    std::unique_ptr<rocksdb::FSWritableFile> file;
    EXPECT_TRUE(paced_->NewWritableFile(path, {}, &file, nullptr).ok());
    EXPECT_TRUE(file->Append(content.substr(0, 100), options, nullptr).ok());
    EXPECT_TRUE(file->Append(content.substr(100), options, nullptr).ok());
    std::string written;
    EXPECT_TRUE(rocksdb::ReadFileToString(rocksdb::Env::Default(), path, &written).ok());
    EXPECT_TRUE(written == content);
    return sizes_;
  }

  const TempDirectory directory_;
  std::chrono::microseconds latency_{0};
  Kibibytes sizes_;
  const std::shared_ptr<rocksdb::FileSystem> paced_ =
      WithPacedWrites(rocksdb::FileSystem::Default(), [this](int file, std::uint64_t bytes, bool await) {
        EXPECT_EQ(::lseek(file, 0, SEEK_END), static_cast<off_t>(bytes));
        EXPECT_EQ(await, sizes_.empty());
        sizes_.push_back(bytes >> 10);
        return latency_;
      });
};

TEST_F(PacedWrites, EachPieceIsWrittenBackBeforeTheNextIsWritten) {
  EXPECT_EQ(WriteFile(1000, /*latency_ms=*/1), Kibibytes({256, 512, 768}));
}

TEST_F(PacedWrites, TheFirstFileOnADiskWithHighLatencyHasLargePieces) {
  EXPECT_EQ(WriteFile(3000, /*latency_ms=*/10), Kibibytes({256, 1472, 2688}));
}

TEST_F(PacedWrites, OneSlowMeasurementOnlyDoublesThePieces) {
  WriteFile(300, /*latency_ms=*/1);
  EXPECT_EQ(WriteFile(1400, /*latency_ms=*/50), Kibibytes({256, 768, 1280}));
  EXPECT_EQ(WriteFile(600, /*latency_ms=*/1), Kibibytes({256, 512}));
}

TEST_F(PacedWrites, StalledWritesWaitForNoSmallPieces) {
  rocksdb::IOOptions stalled;
  stalled.rate_limiter_priority = rocksdb::Env::IO_USER;
  EXPECT_EQ(WriteFile(9000, /*latency_ms=*/1, stalled), Kibibytes({256, 256 + 8192}));
}

}  // namespace
}  // namespace cairn::kv::test
