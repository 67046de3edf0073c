// A real process that syncs a file again and again, and says so.
#include "jepsen/cluster/sync_gate.h"

#include <gtest/gtest.h>

#include <chrono>
#include <csignal>
#include <fstream>
#include <iterator>
#include <string>
#include <thread>

#include "jepsen/cluster/interrupt.h"
#include "jepsen/cluster/process.h"
#include "tests/kv/store/temp_directory.h"

namespace cairn::jepsen {
namespace {

using std::chrono::milliseconds;

class SyncGateTest : public testing::Test {
 protected:
  void SetUp() override {
    // dd's `conv=fsync` ends with one; "." is written when it has returned without an error, "!" after one.
    process_ = std::make_unique<Process>(ProcessOptions{
        .command = {"/bin/sh", "-c",
                    "while :; do if dd if=/dev/zero of=" + file_ +
                        " bs=1 count=1 conv=fsync 2>/dev/null; then printf .; else printf '!'; fi; done"},
        .log = log_,
        .gate = &gate_});
    ASSERT_TRUE(process_->Start().ok());
  }
  ~SyncGateTest() override {
    gate_.Open();
    process_.reset();
  }

  std::string Reported() const {
    std::ifstream log(log_);
    return {std::istreambuf_iterator<char>(log), {}};
  }
  // Until it has said `word` after what it has said so far.
  bool WaitFor(char word) const {
    const std::size_t seen = Reported().size();
    const auto end = std::chrono::steady_clock::now() + milliseconds(20'000);
    while (Reported().find(word, seen) == std::string::npos) {
      if (std::chrono::steady_clock::now() > end) return false;
      std::this_thread::sleep_for(milliseconds(5));
    }
    return true;
  }

  const kv::test::TempDirectory directory_;
  const std::string log_ = directory_.path() + "/log";
  const std::string file_ = directory_.path() + "/file";
  SyncGate gate_;
  std::unique_ptr<Process> process_;
};

TEST_F(SyncGateTest, PassesBlocksAndFailsSyncs) {
  EXPECT_TRUE(WaitFor('.'));
  gate_.Close();
  const std::size_t before = Reported().size();
  std::this_thread::sleep_for(milliseconds(400));
  EXPECT_LE(Reported().size(), before + 1);  // One may have passed already.
  gate_.Open();
  EXPECT_TRUE(WaitFor('.'));
  gate_.Fail();
  EXPECT_TRUE(WaitFor('!'));
  gate_.Open();
  EXPECT_TRUE(WaitFor('.'));
}

TEST_F(SyncGateTest, ClosesForTheNamedPathOnly) {
  gate_.Close("/another-file");
  for (int sync = 0; sync < 3; ++sync) EXPECT_TRUE(WaitFor('.'));
  gate_.Close("/file");
  const std::size_t before = Reported().size();
  std::this_thread::sleep_for(milliseconds(200));
  EXPECT_LE(Reported().size(), before + 1);  // One may have passed already.
  gate_.Open();
  EXPECT_TRUE(WaitFor('.'));
}

TEST_F(SyncGateTest, HoldsAtTheNamedPathOnly) {
  gate_.HoldAt("/another-file");
  for (int sync = 0; sync < 3; ++sync) EXPECT_TRUE(WaitFor('.'));
  EXPECT_FALSE(gate_.holds());
  gate_.HoldAt("/file");
  EXPECT_TRUE(PollUntil(milliseconds(20'000), [&] { return gate_.holds(); }));
  gate_.Release();
  EXPECT_TRUE(WaitFor('.'));
}

}  // namespace
}  // namespace cairn::jepsen
