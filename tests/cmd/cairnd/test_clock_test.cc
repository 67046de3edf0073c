#include "cmd/cairnd/test_clock.h"

#include <gtest/gtest.h>

#include <fstream>
#include <string>

#include "tests/kv/store/temp_directory.h"

namespace cairn::kv::node {
namespace {

using std::chrono::milliseconds;

class ManualClock final : public raft::NodeClock {
 public:
  Time Now() const override { return now; }
  Time ToMachineTime(Time time) const override { return time; }

  Time now{std::chrono::hours(1)};
};

class TestClockTest : public testing::Test {
 protected:
  // Right after the clock has looked at the file, so that it sees this when time has passed.
  void Write(int ahead, int per_mille) {
    clock_.Now();
    std::ofstream(path_) << ahead << ' ' << per_mille << '\n';
  }
  // What the clock gains while the machine's goes on by this much.
  milliseconds Gain(milliseconds time) {
    const raft::NodeClock::Time before = clock_.Now();
    machine_->now += time;
    return std::chrono::duration_cast<milliseconds>(clock_.Now() - before);
  }

  const kv::test::TempDirectory directory_;
  const std::string path_ = directory_.path() + "/clock";
  const std::shared_ptr<ManualClock> machine_ = std::make_shared<ManualClock>();
  const TestClock clock_{path_, machine_};
};

TEST_F(TestClockTest, FollowsRealTimeWithoutAFile) {
  EXPECT_EQ(clock_.Now(), machine_->Now());
  EXPECT_EQ(Gain(milliseconds(500)), milliseconds(500));
}

TEST_F(TestClockTest, JumpsOnceForEachChangeOfTheFile) {
  Write(5000, 1000);
  EXPECT_EQ(Gain(milliseconds(20)), milliseconds(5020));
  EXPECT_EQ(Gain(milliseconds(20)), milliseconds(20));
  Write(7000, 1000);
  EXPECT_EQ(Gain(milliseconds(20)), milliseconds(2020));
}

TEST_F(TestClockTest, DriftsFromItsCurrentReading) {
  Write(0, 2000);
  EXPECT_EQ(Gain(milliseconds(20)), milliseconds(20));  // The file is read at the end of this.
  EXPECT_EQ(Gain(milliseconds(100)), milliseconds(200));
  Write(0, 500);
  EXPECT_EQ(Gain(milliseconds(20)), milliseconds(40));
  EXPECT_EQ(Gain(milliseconds(100)), milliseconds(50));
}

TEST_F(TestClockTest, ConvertsItsTimeToMachineTime) {
  Write(1000, 500);
  Gain(milliseconds(20));
  // A tick of ten milliseconds takes twenty of the machine's.
  EXPECT_EQ(clock_.ToMachineTime(clock_.Now() + milliseconds(10)), machine_->now + milliseconds(20));
}

}  // namespace
}  // namespace cairn::kv::node
