#include <gtest/gtest.h>

#include <filesystem>
#include <string>
#include <vector>

#include "kv/store/rocksdb/rocks_kv.h"
#include "kv/store/rocksdb/rocks_options.h"
#include "tests/kv/store/temp_directory.h"

namespace cairn::kv {
namespace {

TEST(RocksLog, PassesOnWarningsAndErrorsOnly) {
  std::vector<std::string> warnings;
  const auto log = MakeRocksLog([&](std::string_view warning) { warnings.emplace_back(warning); });
  rocksdb::Header(log, "options");
  rocksdb::Info(log, "opened %d files", 3);
  rocksdb::Warn(log, "At least one SST file opened without unique ID to verify: %d.sst", 82);
  rocksdb::Warn(log, "File Deletions Disabled, but already disabled. Counter: %d", 2);
  rocksdb::Warn(log, "slow: %d ms\n", 17);
  rocksdb::Error(log, "%s", std::string(5000, 'x').c_str());
  ASSERT_EQ(warnings.size(), 2U);
  EXPECT_EQ(warnings[0], "slow: 17 ms");
  EXPECT_EQ(warnings[1], std::string(1023, 'x'));
}

TEST(RocksLog, TheCallbackIsOptional) { rocksdb::Warn(MakeRocksLog({}), "slow"); }

// A file of RocksDB's own that cannot grow, as on a full disk, would end the process.
TEST(RocksLog, WritesNoLogFile) {
  const test::TempDirectory directory;
  const std::string path = directory.path() + "/db";
  {
    ASSERT_TRUE(OpenRocksKv(path, {}).ok());
  }
  {
    ASSERT_TRUE(OpenRocksKv(path, {}).ok());
  }
  {
    ASSERT_TRUE(OpenRocksKvReadOnly(path, {}).ok());
  }
  for (const auto& file : std::filesystem::directory_iterator(path)) {
    EXPECT_FALSE(file.path().filename().string().starts_with("LOG")) << file.path();
  }
}

}  // namespace
}  // namespace cairn::kv
