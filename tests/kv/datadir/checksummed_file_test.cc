#include "kv/datadir/checksummed_file.h"

#include <gtest/gtest.h>

#include <string>
#include <string_view>

#include "tests/sim/sim_disk.h"

namespace cairn::kv {
namespace {

using raft::SimDisk;
using raft::Survival;

constexpr const char* kOld = "format 1\nage 1\n";
constexpr const char* kNew = "format 1\nage 2\n";

// 0: there is no whole file.
std::uint64_t AgeIn(SimDisk& disk) {
  const absl::StatusOr<std::string> text = ReadChecksummed(disk, "file");
  if (!text.ok()) return 0;
  absl::StatusOr<std::string_view> fields = FieldsOf(*text, 1, "file");
  std::uint64_t age = 0;
  return fields.ok() && TakeField(*fields, "age", 10, age) ? age : 0;
}

TEST(ChecksummedFile, ReplacementIsAtomicUnderPowerLoss) {
  SimDisk before;
  ASSERT_TRUE(ReplaceChecksummed(before, "file", kOld).ok());
  bool done = false;
  for (std::uint64_t operation = before.operations().size(); !done; ++operation) {
    for (const auto names : {Survival::Names::kNone, Survival::Names::kAll}) {
      const auto disk = before.Clone();
      disk->CrashAt(operation);
      done = ReplaceChecksummed(*disk, "file", kNew).ok();
      disk->LosePower({.names = names});
      const std::uint64_t age = AgeIn(*disk);
      EXPECT_TRUE(age == 2 || (age == 1 && !done)) << "at operation " << operation;
    }
  }
}

// The writer was killed before the file was durable, but a reader acts on its content.
TEST(ChecksummedFile, ReadingMakesTheFileDurable) {
  SimDisk disk;
  ASSERT_TRUE(ReplaceChecksummed(disk, "file", kOld).ok());
  const std::uint64_t operations = disk.operations().size();
  disk.CrashAt(2 * operations - 1);  // The last one: the directory's sync.
  ASSERT_FALSE(ReplaceChecksummed(disk, "file", kNew).ok());
  disk.KillProcess();
  ASSERT_EQ(AgeIn(disk), 2U);
  disk.LosePower({});
  EXPECT_EQ(AgeIn(disk), 2U);
}

TEST(ChecksummedFile, AnOversizedFileIsNotWritten) {
  SimDisk disk;
  EXPECT_TRUE(absl::IsResourceExhausted(ReplaceChecksummed(disk, "file", std::string(1 << 20, 'x'))));
  EXPECT_FALSE(disk.Exists("file"));
}

}  // namespace
}  // namespace cairn::kv
