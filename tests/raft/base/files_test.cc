#include "raft/base/files.h"

#include <gtest/gtest.h>

#include <cerrno>

namespace cairn::files {
namespace {

TEST(ReadHead, ReadsAFileThatReportsNoSize) {
  const FileHead head = ReadHead("/proc/self/status", 1 << 20);
  EXPECT_EQ(head.error, 0);
  EXPECT_TRUE(head.bytes.starts_with("Name:"));
  EXPECT_TRUE(head.bytes.ends_with('\n'));
}

TEST(ReadHead, StopsAtTheLimit) {
  const FileHead head = ReadHead("/dev/zero", 10'000);
  EXPECT_EQ(head.error, 0);
  EXPECT_EQ(head.bytes, std::string(10'000, '\0'));
}

TEST(ReadHead, TellsAFailedOpenFromAFailedRead) {
  const FileHead missing = ReadHead("/proc/self/missing", 1);
  EXPECT_FALSE(missing.opened);
  EXPECT_EQ(missing.error, ENOENT);
  const FileHead directory = ReadHead(::testing::TempDir(), 1);
  EXPECT_TRUE(directory.opened);
  EXPECT_EQ(directory.error, EISDIR);
}

}  // namespace
}  // namespace cairn::files
