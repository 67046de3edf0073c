#include "cmd/cairn-bench/compare/scoped_directory.h"

#include <fmt/format.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <string>

namespace cairn::bench {
namespace {

namespace fs = std::filesystem;

TEST(ScopedDirectory, RemovesDirectoriesOfDeadProcesses) {
  const auto parent =
      ScopedDirectory::Make(fmt::format("{}/folder_test-{}", fs::temp_directory_path().string(), getpid()));
  ASSERT_TRUE(parent.ok()) << parent.status();
  const fs::path dead =
      fmt::format("{}/cairn-bench-{}/data", parent->path(), (1 << 22) + 1);  // Linux has none.
  const fs::path alive = fmt::format("{}/cairn-bench-{}", parent->path(), getppid());
  const fs::path other = parent->path() + "/cairn-bench-results";
  for (const fs::path& path : {dead, alive, other}) fs::create_directories(path);
  std::string path;
  {
    const auto own = ScopedDirectory::MakeForProcess(parent->path());
    ASSERT_TRUE(own.ok()) << own.status();
    path = own->path();
    EXPECT_TRUE(fs::is_empty(path));
  }
  EXPECT_FALSE(fs::exists(path));
  EXPECT_FALSE(fs::exists(dead.parent_path()));
  EXPECT_TRUE(fs::exists(alive));
  EXPECT_TRUE(fs::exists(other));
}

}  // namespace
}  // namespace cairn::bench
