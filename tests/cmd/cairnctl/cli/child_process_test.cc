#include "cmd/cairnctl/cli/child_process.h"

#include <gtest/gtest.h>

#include <cstdlib>

#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

// Texts as Go 1.19 had them in etcdctl.
TEST(ChildProcess, ReportsTheExitStatus) {
  EXPECT_EQ(RunChild({"true"}, {})->text, "");
  EXPECT_EQ(RunChild({"true"}, {})->code, 0);
  const auto failed = RunChild({"sh", "-c", "exit 3"}, {});
  ASSERT_TRUE(failed.ok());
  EXPECT_EQ(failed->code, 3);
  EXPECT_EQ(failed->text, "exit status 3");
  const auto killed = RunChild({"sh", "-c", "kill -TERM $$"}, {});
  ASSERT_TRUE(killed.ok());
  EXPECT_EQ(killed->code, 143);
  EXPECT_EQ(killed->text, "signal: terminated");
}

TEST(ChildProcess, ReportsAFailureToStart) {
  const auto error = [](const char* program) {
    return std::string(MessageOf(RunChild({program}, {}).status()));
  };
  EXPECT_EQ(error("no-such-program"), "exec: \"no-such-program\": executable file not found in $PATH");
  EXPECT_EQ(error("./no-such-program"), "fork/exec ./no-such-program: no such file or directory");
  EXPECT_EQ(error("/tmp"), "fork/exec /tmp: permission denied");
}

TEST(ChildProcess, NamesAVariableThatIsTooLarge) {
  const absl::Status status = RunChild({"true"}, {"SMALL=1", "LARGE=" + std::string(4 << 20, 'x')}).status();
  EXPECT_TRUE(MessageOf(status).starts_with("fork/exec true: argument list too long: LARGE is too large"))
      << status;
}

TEST(ChildProcess, VariablesOverrideInheritedOnes) {
  ASSERT_EQ(setenv("CAIRN_CHILD_A", "outer", 1), 0);  // NOLINT(concurrency-mt-unsafe): there is one thread.
  ASSERT_EQ(setenv("CAIRN_CHILD_AB", "kept", 1), 0);  // NOLINT(concurrency-mt-unsafe): as above.
  const auto end =
      RunChild({"sh", "-c", "test \"$CAIRN_CHILD_A:$CAIRN_CHILD_AB\" = inner:kept"}, {"CAIRN_CHILD_A=inner"});
  ASSERT_TRUE(end.ok());
  EXPECT_EQ(end->code, 0);
}

TEST(ChildProcess, HasEmptyStandardInput) { EXPECT_EQ(RunChild({"sh", "-c", "! read line"}, {})->code, 0); }

}  // namespace
}  // namespace cairn::ctl
