#include "kv/store/range/scratch_file.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <limits>
#include <string>

#include "tests/kv/store/temp_directory.h"

namespace cairn::kv {
namespace {

TEST(ScratchFile, ReadsBackWritesOnDiskAndInMemory) {
  const test::TempDirectory directory;
  for (const std::string& path : {directory.path() + "/scratch-", std::string()}) {
    const auto file = ScratchFile::Open(path, 0);
    ASSERT_TRUE(file.ok()) << file.status();
    ASSERT_TRUE((*file)->Append("0123456789").ok());
    ASSERT_TRUE((*file)->Append("abc").ok());
    EXPECT_EQ((*file)->size(), 13U);
    std::string read;
    ASSERT_TRUE((*file)->ReadAt(8, 4, read).ok());
    EXPECT_EQ(read, "89ab");
    ASSERT_TRUE((*file)->ReadAt(12, 100, read).ok());
    EXPECT_EQ(read, "c");
    EXPECT_TRUE(std::filesystem::is_empty(directory.path())) << "it has no name";
  }
}

TEST(ScratchFile, DiscardsOnlyThePrefix) {
  const auto file = ScratchFile::Open("", 0);
  ASSERT_TRUE((*file)->Append(std::string(10'000, 'x')).ok());
  ASSERT_TRUE((*file)->Append("end").ok());
  (*file)->DiscardPrefix(10'000);
  std::string read;
  ASSERT_TRUE((*file)->ReadAt(10'000, 10, read).ok());
  EXPECT_EQ(read, "end");
}

TEST(ScratchFile, LeavesTheReserveAlone) {
  const test::TempDirectory directory;
  const auto file =
      ScratchFile::Open(directory.path() + "/scratch-", std::numeric_limits<std::uint64_t>::max() / 2);
  ASSERT_TRUE(file.ok()) << file.status();
  EXPECT_EQ((*file)->Append("x").code(), absl::StatusCode::kResourceExhausted);
  EXPECT_EQ((*file)->size(), 0U);
}

TEST(ScratchFile, ACreationErrorNamesThePath) {
  const auto file = ScratchFile::Open("/no/such/directory/scratch-", 0);
  ASSERT_FALSE(file.ok());
  EXPECT_NE(file.status().message().find("/no/such/directory"), std::string_view::npos);
}

}  // namespace
}  // namespace cairn::kv
