#include "kv/datadir/finding_file.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <string>

namespace cairn::node {
namespace {

namespace fs = std::filesystem;

TEST(FindingFile, IsReadAsItWasRecordedAndRefusedIfItWasChanged) {
  std::string name = (fs::temp_directory_path() / "cairnd-test-XXXXXX").string();
  const std::string directory = mkdtemp(name.data());
  EXPECT_EQ(ReadFinding(directory)->text, "");
  for (const kv::Fault fault : {kv::Fault::kDamage, kv::Fault::kDivergence}) {
    ASSERT_TRUE(RecordFinding(directory, {.fault = fault, .text = "a table is damaged\nat offset 7"}).ok());
    EXPECT_EQ(ReadFinding(directory)->text, "a table is damaged at offset 7");
    EXPECT_EQ(ReadFinding(directory)->fault, fault);
  }
  std::ofstream(directory + "/damaged") << "format 1\nnothing\nchecksum 0000000000000000\n";
  EXPECT_TRUE(absl::IsDataLoss(ReadFinding(directory).status()));
  fs::remove_all(directory);
}

}  // namespace
}  // namespace cairn::node
