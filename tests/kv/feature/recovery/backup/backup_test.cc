// The container: what it looks like, and that no damage passes.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <fstream>
#include <iterator>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "raft/base/status.h"
#include "tests/hex_dump.h"
#include "tests/kv/feature/recovery/backup/backup_in_memory.h"
#include "tests/source_root.h"

namespace cairn::kv::test {
namespace {

std::string Small() {
  return Make(std::make_unique<FakeImage>(
      FakeImage::Content{{"000007.sst", "the keys"}, {"000009.sst", ""}, {"CURRENT", "MANIFEST-000008\n"}}));
}

absl::Status ReadAll(std::string bytes, recovery::BackupDigest digest = recovery::BackupDigest::kRequired) {
  const auto reader = Read(std::move(bytes), digest);
  return reader.ok() ? (*reader)->VerifyRemaining() : reader.status();
}

TEST(Backup, MatchesTheGoldenFile) {
  const std::string path = SourceRoot() + "/tests/kv/feature/recovery/backup/golden/backup.hex";
  const std::string dump = HexDump(Small());
  if (std::getenv("CAIRN_REWRITE_GOLDEN") != nullptr) {  // NOLINT(concurrency-mt-unsafe): one thread.
    std::ofstream(path, std::ios::binary) << dump;
  }
  std::ifstream golden(path, std::ios::binary);
  EXPECT_EQ(dump, std::string(std::istreambuf_iterator<char>(golden), {}))
      << "backups outlive the program that made them: a new layout is a new version, and the old one is "
         "still read";
}

TEST(Backup, HeaderDescribesTheContents) {
  const auto reader = Read(Small());
  ASSERT_TRUE(reader.ok()) << reader.status();
  const recovery::BackupInfo& info = (*reader)->info();
  EXPECT_EQ(info.program, "1.2.3");
  EXPECT_EQ(info.cluster_id, 0xc1U);
  EXPECT_EQ(info.member_id, 0xa1U);
  EXPECT_EQ(info.revision, Revision{7});
  EXPECT_EQ(info.compacted, Revision{5});
  EXPECT_EQ(info.keys, 4);
  EXPECT_EQ(info.image.position, "index 17 term 3");
  EXPECT_EQ(Small().size() % 512, 32U) << "or etcdctl refuses to save it";
}

TEST(Backup, FilesOfEverySizeRoundTrip) {
  FakeImage::Content files;
  for (const std::size_t size :
       {std::size_t{0}, std::size_t{1}, recovery::kBackupBlockBytes - 1, recovery::kBackupBlockBytes,
        recovery::kBackupBlockBytes + 1, 2 * recovery::kBackupBlockBytes, std::size_t{0}}) {
    std::string bytes(size, static_cast<char>('a' + files.size()));
    files.emplace_back(fmt::format("{}.sst", files.size()), std::move(bytes));
  }
  const auto reader = Read(Make(std::make_unique<FakeImage>(files)));
  ASSERT_TRUE(reader.ok()) << reader.status();
  std::vector<std::string> found(files.size());
  std::string bytes;
  while (true) {
    const auto block = (*reader)->Next(bytes);
    ASSERT_TRUE(block.ok()) << block.status();
    if (!*block) break;
    ASSERT_EQ((*block)->offset, found.at((*block)->file).size());
    found[(*block)->file] += bytes;
  }
  for (std::size_t i = 0; i < files.size(); ++i) EXPECT_EQ(found[i], files[i].second) << i;
}

TEST(Backup, DetectsEveryDamagedByte) {
  const std::string whole = Small();
  ASSERT_TRUE(ReadAll(whole).ok()) << ReadAll(whole);
  for (std::size_t i = 0; i < whole.size(); ++i) {
    std::string damaged = whole;
    damaged[i] = static_cast<char>(damaged[i] ^ 0x10);
    const absl::Status status = ReadAll(damaged);
    ASSERT_FALSE(status.ok()) << "at " << i;
    EXPECT_TRUE(MessageOf(status).starts_with("backup.db: ")) << status;
    // From the version on it is a backup, and what is wrong has a place.
    EXPECT_TRUE(i < recovery::kBackupPreludeBytes || IsCorruption(status)) << i << status;
    // The SHA-256 is not needed for that.
    const std::size_t content = whole.size() - recovery::Sha256::kBytes;
    if (i >= content) continue;
    EXPECT_FALSE(ReadAll(damaged.substr(0, content), recovery::BackupDigest::kOptional).ok()) << i;
  }
}

TEST(Backup, RejectsAWrongLengthOnOpen) {
  const std::string whole = Small();
  for (std::size_t size = 0; size < whole.size(); ++size) {
    EXPECT_TRUE(IsCorruption(Read(whole.substr(0, size)).status())) << size;
  }
  EXPECT_TRUE(IsCorruption(Read(whole + "x").status()));
}

TEST(Backup, DetectsReorderedBlocks) {
  std::string first(recovery::kBackupBlockBytes, 'a');
  const std::string whole = Make(std::make_unique<FakeImage>(
      FakeImage::Content{{"1.sst", first + std::string(recovery::kBackupBlockBytes, 'b')}}));
  const std::size_t head = *recovery::BackupHeaderBytes(whole.substr(0, recovery::kBackupPreludeBytes));
  constexpr std::size_t kBlock = recovery::kBackupBlockBytes + recovery::kBackupChecksumBytes;
  const std::string swapped = whole.substr(0, head) + whole.substr(head + kBlock, kBlock) +
                              whole.substr(head, kBlock) +
                              whole.substr(head + 2 * kBlock, whole.size() - head - 2 * kBlock - 32);
  const absl::Status status = ReadAll(swapped, recovery::BackupDigest::kOptional);
  EXPECT_TRUE(IsCorruption(status)) << status;
  EXPECT_NE(MessageOf(status).find("belong to 1.sst"), std::string::npos) << status;
}

TEST(Backup, TheTrailingDigestCanBeOptional) {
  std::string bytes = Small();
  bytes.resize(bytes.size() - recovery::Sha256::kBytes);
  const absl::Status status = ReadAll(bytes);
  EXPECT_NE(MessageOf(status).find("the SHA-256 at its end is missing"), std::string::npos) << status;
  EXPECT_TRUE(ReadAll(bytes, recovery::BackupDigest::kOptional).ok());
}

TEST(Backup, NamesOtherFileTypesInItsError) {
  const auto message = [](std::string bytes) {
    return std::string(MessageOf(Read(std::move(bytes)).status()));
  };
  std::string bolt(4096, '\0');
  bolt[8] = 4;
  EXPECT_NE(message(bolt).find("it looks like one of etcd"), std::string::npos) << message(bolt);
  EXPECT_EQ(message(std::string(100, 'x')), "backup.db: this is not a cairn backup");
  std::string newer = Small();
  newer[8] = 2;
  EXPECT_NE(message(newer).find("has format 2, and this program knows formats up to 1"), std::string::npos);
}

}  // namespace
}  // namespace cairn::kv::test
