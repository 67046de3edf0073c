#include "kv/datadir/finding_file.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <string>

namespace cairn::kv {
namespace {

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
