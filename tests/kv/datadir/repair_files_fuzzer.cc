// The files that a repair reads: the log's metadata, `members` and `repairs`, each with a valid checksum.
#include <unistd.h>

#include <cstdint>
#include <filesystem>

#include "kv/datadir/checksummed_file.h"
#include "kv/datadir/repair_files.h"
#include "raft/base/assert.h"
#include "raft/log/metadata.h"
#include "raft/log/posix_disk.h"
#include "tests/sim/sim_disk.h"

namespace cairn::kv {
namespace {

void ReadAsLogMetadata(const std::string& input) {
  std::string record = "cairnmd1" + input;
  if (record.size() >= 48) raft::StoreHeaderChecksum(record.data(), 48);
  raft::SimDisk disk;
  disk.Put(raft::kLogMetadataFile, record);
  CAIRN_ASSERT(raft::ReadLogMetadata(disk).value().has_value() == (record.size() >= 48), "{} bytes",
               record.size());
}

void ReadAsRepairFiles(const std::string& input) {
  std::string name = (std::filesystem::temp_directory_path() / "cairn-fuzz-XXXXXX").string();
  const std::string directory = mkdtemp(name.data());
  ReplaceChecksummed(*raft::PosixDisk::Open(directory).value(), "repairs", "format 1\n" + input + "\n")
      .IgnoreError();
  std::filesystem::create_symlink("repairs", directory + "/members");
  const RepairHistory history = ReadRepairHistory(directory);
  CAIRN_ASSERT(history.DelayLeft(absl::UnixEpoch()) <= absl::Minutes(30), "{} attempts", history.attempts);
  ReadRecordedMembers(directory);
  std::filesystem::remove_all(directory);
}

}  // namespace
}  // namespace cairn::kv

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string input(reinterpret_cast<const char*>(data), size);
  cairn::kv::ReadAsLogMetadata(input);
  cairn::kv::ReadAsRepairFiles(input);
  return 0;
}
