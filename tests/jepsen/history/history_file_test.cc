#include "jepsen/history/history_file.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>
#include <thread>
#include <vector>

#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

using ::testing::HasSubstr;

TEST(HistoryWriter, ConcurrentWritesAreReadBack) {
  constexpr std::uint32_t kThreads = 4;
  constexpr Nanoseconds kEach = 5000;
  const std::string path = ::testing::TempDir() + "/many_threads.jsonl";
  absl::StatusOr<std::unique_ptr<HistoryWriter>> writer =
      HistoryWriter::Create(path, {.workload = "register"});
  ASSERT_TRUE(writer.ok()) << writer.status();

  std::vector<std::thread> threads;
  for (std::uint32_t process = 0; process < kThreads; ++process) {
    threads.emplace_back([&writer, process] {
      for (Nanoseconds i = 0; i < kEach; ++i) {
        (*writer)->Write(
            {.process = process, .f = "get", .start = i, .end = i + 1, .outcome = CallOutcome::kOk});
      }
    });
  }
  for (std::thread& thread : threads) thread.join();
  ASSERT_TRUE((*writer)->Close().ok());

  const absl::StatusOr<History> history = ReadHistory(path);
  ASSERT_TRUE(history.ok()) << history.status();
  EXPECT_EQ(history->header.workload, "register");
  std::vector<Nanoseconds> sums(kThreads);
  for (const Operation& operation : history->operations) sums[operation.process] += operation.start;
  EXPECT_EQ(history->operations.size(), kThreads * kEach);
  EXPECT_EQ(sums, std::vector<Nanoseconds>(kThreads, kEach * (kEach - 1) / 2));
}

TEST(HistoryWriter, CloseReportsAFullDisk) {
  absl::StatusOr<std::unique_ptr<HistoryWriter>> writer =
      HistoryWriter::Create("/dev/full", {.workload = "bank"});
  ASSERT_TRUE(writer.ok()) << writer.status();
  (*writer)->Write({.f = "read", .start = 1});
  EXPECT_THAT(std::string(MessageOf((*writer)->Close())), HasSubstr("cannot write /dev/full: "));
}

TEST(ReadHistory, ErrorsNameTheLine) {
  const std::string path = ::testing::TempDir() + "/cut.jsonl";
  std::ofstream(path) << ToJson(Header{.workload = "register"}) << "\n"
                      << ToJson(Operation{.f = "get"}) << "\n{\"process\":1,\"f\":";
  const absl::StatusOr<History> history = ReadHistory(path);
  EXPECT_THAT(std::string(MessageOf(history.status())), HasSubstr("cut.jsonl, line 3: "));
  EXPECT_FALSE(ReadHistory(path + ".absent").ok());
}

}  // namespace
}  // namespace cairn::jepsen
