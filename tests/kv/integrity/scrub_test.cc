#include "kv/integrity/scrub.h"

#include <absl/synchronization/notification.h>
#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/resource.h>
#include <unistd.h>

#include <atomic>
#include <fstream>
#include <limits>
#include <string>

#include "raft/base/status.h"
#include "tests/kv/store/temp_directory.h"

namespace cairn::kv::test {
namespace {

TEST(Scrub, ChecksAllFilesEachRoundAndReportsDamage) {
  const TempDirectory directory;
  const std::vector<std::string> paths = {directory.path() + "/whole", directory.path() + "/damaged"};
  for (const std::string& path : paths) std::ofstream(path) << "x";
  std::atomic<int> looks{0};
  absl::Notification fourth_round;
  std::atomic<int> told{0};
  const ScrubbedFiles files{.list = [&] { return std::vector(paths); },
                            .check = [&](const std::string& path) -> absl::Status {
                              if (++looks == 7) fourth_round.Notify();
                              return path == paths[1] ? Corruption(path, 5, "a bit") : absl::OkStatus();
                            }};
  {
    const Scrub scrub({files}, {.round_interval = std::chrono::milliseconds(0)},
                      [&](const absl::Status& damage) {
                        EXPECT_EQ(MessageOf(damage), paths[1] + ": damaged at offset 5: a bit");
                        ++told;
                      });
    fourth_round.WaitForNotification();
  }
  EXPECT_GE(told, 3) << "once in each round";
}

TEST(Scrub, IgnoresTransientErrors) {
  const TempDirectory directory;
  const std::vector<std::string> paths = {directory.path() + "/gone", directory.path() + "/busy"};
  std::ofstream(paths[1]) << "x";
  absl::Notification second_round;
  std::atomic<int> looks{0};
  const ScrubbedFiles files{.list = [&] { return std::vector(paths); },
                            .check = [&](const std::string& path) -> absl::Status {
                              EXPECT_EQ(path, paths[1]) << "it had gone before it was its turn";
                              if (++looks == 2) second_round.Notify();
                              return absl::UnavailableError("too many open files");
                            }};
  const Scrub scrub({files}, {.round_interval = std::chrono::milliseconds(0)},
                    [](const absl::Status& damage) { ADD_FAILURE() << damage; });
  second_round.WaitForNotification();
}

// Reads the file, and says whether any of it came from a disk.
bool ComesFromDisk(const std::string& path) {
  rusage before{};
  rusage after{};
  getrusage(RUSAGE_THREAD, &before);
  std::ifstream(path).ignore(std::numeric_limits<std::streamsize>::max());
  getrusage(RUSAGE_THREAD, &after);
  return after.ru_inblock > before.ru_inblock;
}

TEST(Scrub, BypassesThePageCache) {
  const TempDirectory directory;
  const std::string path = directory.path() + "/cached";
  std::ofstream(path) << std::string(8 << 20, 'x');
  const int fd = open(path.c_str(), O_RDONLY | O_CLOEXEC);
  ASSERT_EQ(fsync(fd), 0);
  posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
  close(fd);
  if (!ComesFromDisk(path)) GTEST_SKIP() << directory.path() << " has no disk whose reads are counted";

  absl::Notification looked;
  const ScrubbedFiles files{.list = [&] { return std::vector{path}; },
                            .check =
                                [&](const std::string& checked) {
                                  EXPECT_TRUE(ComesFromDisk(checked));
                                  looked.Notify();
                                  return absl::OkStatus();
                                }};
  const Scrub scrub({files}, {.bytes_per_second = 1}, [](const absl::Status&) {});
  looked.WaitForNotification();
}

TEST(Scrub, StopsWhileSleeping) {
  const TempDirectory directory;
  const std::string path = directory.path() + "/large";
  std::ofstream(path) << "x";
  absl::Notification looked;
  const ScrubbedFiles files{.list = [&] { return std::vector{path, path}; },
                            .check =
                                [&](const std::string& /*path*/) {
                                  EXPECT_FALSE(looked.HasBeenNotified()) << "it did not rest";
                                  looked.Notify();
                                  return absl::OkStatus();
                                }};
  // A quarter of an hour at this rate.
  std::ofstream(path, std::ios::app) << std::string(1000, 'x');
  const Scrub scrub({files}, {.bytes_per_second = 1}, [](const absl::Status&) {});
  looked.WaitForNotification();
}

}  // namespace
}  // namespace cairn::kv::test
