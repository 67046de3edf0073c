#include "kv/space/disk_monitor.h"

#include <gtest/gtest.h>
#include <sys/stat.h>

#include <filesystem>
#include <map>
#include <string>

#include "tests/kv/store/temp_directory.h"

namespace cairn::kv {
namespace {

constexpr std::uint64_t kMiB = 1 << 20;

// A disk that is as full as the test says, but for the reserve, which really is a file.
class DiskMonitorTest : public testing::Test {
 protected:
  DiskMonitor Make(std::optional<std::uint64_t> low, std::optional<std::uint64_t> reserve) {
    return DiskMonitor(
        {.data_directory = data(), .log_directory = "log", .low_bytes = low, .reserve_bytes = reserve},
        [this](const std::string& path) -> absl::StatusOr<DiskSpace> {
          if (!response_.ok()) return response_;
          if (path == "log") return DiskSpace{.free = log_free_, .size = 10'000 * kMiB};
          return DiskSpace{.free = free_ - std::min(free_, Reserve()), .size = 1000 * kMiB};
        });
  }
  [[nodiscard]] std::string data() const { return directory_.path(); }
  [[nodiscard]] std::uint64_t Reserve() const {
    std::error_code error;
    const std::uintmax_t size = std::filesystem::file_size(data() + "/reserve", error);
    return error ? 0 : size;
  }

  const kv::test::TempDirectory directory_;
  std::uint64_t free_ = 500 * kMiB;  // Without the reserve.
  std::uint64_t log_free_ = 500 * kMiB;
  absl::Status response_;  // Of both disks.
};

TEST_F(DiskMonitorTest, TheLowThresholdHasHysteresis) {
  DiskMonitor monitor = Make(100 * kMiB, 0);
  EXPECT_FALSE(monitor.Step());
  free_ = 100 * kMiB;
  EXPECT_FALSE(monitor.Step());
  free_ = 100 * kMiB - 1;
  EXPECT_TRUE(monitor.Step());
  free_ = 125 * kMiB - 1;
  EXPECT_TRUE(monitor.Step()) << "a little more is none to grow into";
  free_ = 125 * kMiB;
  EXPECT_FALSE(monitor.Step());
  EXPECT_EQ(monitor.free_bytes(), 125 * kMiB);
}

TEST_F(DiskMonitorTest, EntriesMaySpendTheReserveButNotWhatTheStoreStillNeeds) {
  DiskMonitor monitor = Make(56 * kMiB, 8 * kMiB);
  monitor.Step();
  free_ = 60 * kMiB;
  EXPECT_TRUE(monitor.Step());
  EXPECT_EQ(monitor.Spendable({.unwritten = 3 * kMiB, .table_bytes = 4 * kMiB}).spendable,
            (60 - 8 - 3 - 4) * kMiB);
  EXPECT_EQ(monitor.Spendable({.table_bytes = 100 * kMiB}).spendable, (60 - 8 - 16) * kMiB);
}

TEST_F(DiskMonitorTest, AStoreMayGrowALittleWhateverAnotherProgramLeaves) {
  DiskMonitor monitor = Make(56 * kMiB, 8 * kMiB);
  monitor.Step();
  free_ = 8 * kMiB;
  monitor.Step();
  EXPECT_EQ(monitor.Spendable({.bytes = 100 * kMiB}).spendable, 2 * kMiB);
  EXPECT_EQ(monitor.Spendable({.bytes = 102 * kMiB}).spendable, 0U);
  EXPECT_EQ(monitor.Spendable({.bytes = 99 * kMiB}).spendable, 2 * kMiB) << "after a compaction";
  EXPECT_EQ(monitor.Spendable({.bytes = 100 * kMiB}).spendable, kMiB);
}

TEST_F(DiskMonitorTest, AlsoMonitorsTheLogDisk) {
  DiskMonitor monitor = Make(100 * kMiB, 0);
  log_free_ = 99 * kMiB;
  EXPECT_TRUE(monitor.Step());
  EXPECT_EQ(monitor.free_bytes(), 99 * kMiB);
}

TEST_F(DiskMonitorTest, KeepsTheReserveFromOtherPrograms) {
  DiskMonitor monitor = Make(100 * kMiB, 8 * kMiB);
  monitor.Step();
  free_ = 8 * kMiB;
  for (int i = 0; i < 3; ++i) EXPECT_TRUE(monitor.Step());
  EXPECT_EQ(Reserve(), 8 * kMiB);
  free_ = 130 * kMiB;
  EXPECT_TRUE(monitor.Step()) << "the reserve does not count as free";
  free_ = 133 * kMiB;
  EXPECT_FALSE(monitor.Step());
}

TEST_F(DiskMonitorTest, TheReserveTakesNoMoreThanItLeaves) {
  DiskMonitor monitor = Make(1 * kMiB, 8 * kMiB);
  free_ = 6 * kMiB;
  monitor.Step();
  EXPECT_EQ(Reserve(), 3 * kMiB);
  free_ = 100 * kMiB;
  monitor.Step();
  EXPECT_EQ(Reserve(), 8 * kMiB);
}

TEST_F(DiskMonitorTest, TheReserveIsNotSparseAndOutlastsARestart) {
  struct stat file{};
  {
    DiskMonitor monitor = Make(100 * kMiB, 8 * kMiB);
    monitor.Step();
    ASSERT_EQ(stat((data() + "/reserve").c_str(), &file), 0);
    EXPECT_GE(static_cast<std::uint64_t>(file.st_blocks) * 512, 8 * kMiB) << "a hole keeps nothing free";
  }
  {
    const DiskMonitor next = Make(100 * kMiB, 4 * kMiB);
    EXPECT_EQ(Reserve(), 4 * kMiB) << "another program would take what a start releases";
  }
  std::filesystem::resize_file(data() + "/reserve", 6 * kMiB);
  const DiskMonitor next = Make(100 * kMiB, 8 * kMiB);
  EXPECT_EQ(Reserve(), 0U) << "a file with a hole is made anew";
}

TEST_F(DiskMonitorTest, AReserveThatCannotBeAllocatedIsNotCounted) {
  DiskMonitor monitor({.data_directory = data() + "/none",
                       .log_directory = "log",
                       .low_bytes = 50 * kMiB,
                       .reserve_bytes = 8 * kMiB},
                      [](const std::string& /*path*/) -> absl::StatusOr<DiskSpace> {
                        return DiskSpace{.free = 100 * kMiB, .size = 1000 * kMiB};
                      });
  monitor.Step();
  EXPECT_EQ(monitor.free_bytes(), 92 * kMiB) << "it was to fit as well";
  monitor.Step();
  EXPECT_EQ(monitor.free_bytes(), 100 * kMiB);
}

TEST_F(DiskMonitorTest, AFailedMeasurementKeepsTheLastResult) {
  DiskMonitor monitor = Make(100 * kMiB, 0);
  response_ = absl::UnavailableError("stale file handle");
  EXPECT_FALSE(monitor.Step());
  response_ = absl::OkStatus();
  free_ = 50 * kMiB;
  EXPECT_TRUE(monitor.Step());
  response_ = absl::UnavailableError("stale file handle");
  EXPECT_TRUE(monitor.Step());
  EXPECT_EQ(monitor.free_bytes(), 50 * kMiB);
}

TEST_F(DiskMonitorTest, DefaultThresholdsScaleWithTheDisk) {
  DiskMonitor monitor = Make(std::nullopt, std::nullopt);
  monitor.Step();
  EXPECT_EQ(Reserve(), 64 * kMiB);
  free_ = 163 * kMiB;
  EXPECT_TRUE(monitor.Step()) << "a tenth of 1000 MiB, and the reserve";
  free_ = 500 * kMiB;
  EXPECT_FALSE(monitor.Step());
  log_free_ = 255 * kMiB;
  EXPECT_TRUE(monitor.Step()) << "of a large disk not more than 256 MiB";
}

TEST_F(DiskMonitorTest, IsNeverLowWithAZeroThreshold) {
  DiskMonitor monitor = Make(0, std::nullopt);
  monitor.Step();
  EXPECT_EQ(Reserve(), 0U) << "there is nothing to keep it for";
  free_ = 0;
  log_free_ = 0;
  EXPECT_FALSE(monitor.Step());
  EXPECT_EQ(Reserve(), 0U);
  EXPECT_EQ(monitor.Spendable({}).spendable, SpaceAccount::kUnlimited);
}

TEST(DiskSpace, MatchesTheFileSystem) {
  const kv::test::TempDirectory directory;
  const auto space = DiskSpaceAt(directory.path());
  ASSERT_TRUE(space.ok()) << space.status();
  EXPECT_GT(space->free, 0U);
  EXPECT_GT(space->size, space->free);
  EXPECT_FALSE(DiskSpaceAt(directory.path() + "/none").ok());
}

}  // namespace
}  // namespace cairn::kv
