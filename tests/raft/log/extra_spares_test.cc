#include <gtest/gtest.h>

#include <algorithm>

#include "raft/log/segmented_log.h"
#include "tests/sim/sim_disk.h"

namespace cairn::raft {
namespace {

class ExtraSpares : public ::testing::Test {
 protected:
  static constexpr LogOptions kWithExtra{.segment_bytes = 8192, .extra_spare_segments = 3};

  void FillSegments(int count) {
    for (int i = 0; i < count; ++i) {
      LogWrite write;
      write.entries.emplace_back().id = {.term = Term{1}, .index = last_ = Next(last_)};
      write.entries.back().kind = EntryKind::kCommand;
      write.entries.back().payload = Payload::FromString(std::string(3000, 'x'));
      ASSERT_TRUE(log_->Write({&write, 1}).ok());
    }
  }
  void FillAndRelease() {
    FillSegments(9);
    ASSERT_TRUE(log_->ReleaseUpTo(last_).ok());
  }
  std::ptrdiff_t Spares() {
    return std::ranges::count_if(disk_.List().value(),
                                 [](const std::string& name) { return SpareNumberOf(name).has_value(); });
  }

  SimDisk disk_;
  std::unique_ptr<SegmentedLog> log_ = SegmentedLog::Open(disk_, kWithExtra).value().log;
  Index last_;
};

TEST_F(ExtraSpares, AreBoundedAndUsedForTheNextSegments) {
  FillAndRelease();
  EXPECT_EQ(Spares(), 5);
  const std::uint64_t bytes = log_->bytes_on_disk();
  FillSegments(5);
  EXPECT_EQ(log_->bytes_on_disk(), bytes);
  log_.reset();
  const LogContents contents = SegmentedLog::Open(disk_, kWithExtra).value().contents;
  ASSERT_EQ(contents.entries.size(), 6U);
  EXPECT_EQ(contents.entries.back().id.index, last_);
}

TEST_F(ExtraSpares, AreDeletedOneByOneWhenNotNeeded) {
  FillAndRelease();
  ASSERT_TRUE(log_->TrimExtraSpares(/*needed=*/true).ok());
  for (const int left : {4, 3, 2, 2}) {
    ASSERT_TRUE(log_->TrimExtraSpares(/*needed=*/false).ok());
    EXPECT_EQ(Spares(), left);
  }
  EXPECT_FALSE(log_->has_extra_spares());
}

TEST_F(ExtraSpares, AreNotKeptOnASmallDisk) {
  disk_.SetCapacity(1 << 30);
  FillAndRelease();
  EXPECT_EQ(Spares(), 2);
}

TEST_F(ExtraSpares, AreDeletedUnderLoadWhenTheDiskFills) {
  FillAndRelease();
  disk_.SetCapacity(1 << 30);
  ASSERT_TRUE(log_->TrimExtraSpares(/*needed=*/true).ok());
  EXPECT_EQ(Spares(), 4);
}

TEST_F(ExtraSpares, AreDeletedByARestart) {
  FillAndRelease();
  log_.reset();
  EXPECT_EQ(SegmentedLog::Open(disk_, kWithExtra).value().contents.entries.back().id.index, last_);
  EXPECT_EQ(Spares(), 1);
}

}  // namespace
}  // namespace cairn::raft
