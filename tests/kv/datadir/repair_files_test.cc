#include "kv/datadir/repair_files.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <string>

namespace cairn::kv {
namespace {

TEST(RepairHistory, DelayDoublesUpToALimitAndExpires) {
  const absl::Time now = absl::FromUnixSeconds(1'000'000);
  RepairHistory history;
  for (const int seconds : {0, 0, 10, 20, 40, 80, 160, 320, 640, 1280, 1800, 1800}) {
    history.AddAttempt(now, "cause");
    EXPECT_EQ(history.DelayLeft(now), absl::Seconds(seconds));
  }
  EXPECT_EQ(history.DelayLeft(now + absl::Minutes(31)), absl::ZeroDuration());
  EXPECT_EQ(history.DelayLeft(now - absl::Hours(24)), absl::ZeroDuration());
  history.AddAttempt(now + absl::Hours(1), "cause");
  EXPECT_EQ(history.attempts, 1U);
}

TEST(RepairFiles, AreReadBackAndIgnoredIfDamaged) {
  std::string name = (std::filesystem::temp_directory_path() / "cairnd-test-XXXXXX").string();
  const std::string directory = mkdtemp(name.data());
  kv::Members members;
  members.config.voters.emplace_back(7);
  members.members.push_back({.id = raft::NodeId{7}, .peer_urls = {"https://a:2380"}});
  RepairHistory history{.completed = 4};
  history.AddAttempt(absl::FromUnixSeconds(5), "two\nchecksum lines");
  ASSERT_TRUE(RecordMembers(directory, members).ok());
  ASSERT_TRUE(RecordRepairHistory(directory, history).ok());
  EXPECT_EQ(ReadRecordedMembers(directory), members);
  EXPECT_EQ(ReadRepairHistory(directory), history);

  for (const char* file : {"/members", "/repairs"}) std::filesystem::resize_file(directory + file, 45);
  EXPECT_EQ(ReadRecordedMembers(directory), std::nullopt);
  EXPECT_EQ(ReadRepairHistory(directory), RepairHistory());
  std::filesystem::remove_all(directory);
}

namespace fs = std::filesystem;

TEST(FindingFile, IsReadAsItWasRecordedAndRejectedIfItWasChanged) {
  std::string name = (fs::temp_directory_path() / "cairnd-test-XXXXXX").string();
  const std::string directory = mkdtemp(name.data());
  EXPECT_EQ(ReadFinding(directory)->text, "");
  for (const kv::CorruptionKind fault : {kv::CorruptionKind::kDamage, kv::CorruptionKind::kDivergence}) {
    ASSERT_TRUE(RecordFinding(directory, {.kind = fault, .text = "a table is damaged\nat offset 7"}).ok());
    EXPECT_EQ(ReadFinding(directory)->text, "a table is damaged at offset 7");
    EXPECT_EQ(ReadFinding(directory)->kind, fault);
  }
  std::ofstream(directory + "/damaged") << "format 1\nnothing\nchecksum 0000000000000000\n";
  EXPECT_TRUE(absl::IsDataLoss(ReadFinding(directory).status()));
  fs::remove_all(directory);
}

}  // namespace
}  // namespace cairn::kv
