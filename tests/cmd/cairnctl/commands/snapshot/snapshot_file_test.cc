#include "cmd/cairnctl/commands/snapshot/snapshot_file.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>

#include "raft/base/status.h"
#include "tests/kv/store/temp_directory.h"

namespace cairn::ctl {
namespace {

namespace fs = std::filesystem;

class SnapshotFileTest : public testing::Test {
 protected:
  static std::string Whole(std::size_t bytes) {
    const std::string content(bytes, 'x');
    kv::recovery::Sha256 digest;
    digest.Add(content);
    return content + digest.Finish();
  }

  // In pieces that do not end where anything else does.
  absl::Status Save(const std::string& bytes) const {
    const auto file = SnapshotFileWriter::Create(path_, std::nullopt);
    if (!file.ok()) return file.status();
    for (std::size_t at = 0; at < bytes.size(); at += 33'333) {
      if (absl::Status status = (*file)->Append(bytes.substr(at, 33'333)); !status.ok()) return status;
    }
    return (*file)->Finish();
  }

  [[nodiscard]] std::string Content() const {
    std::ifstream in(path_, std::ios::binary);
    return {std::istreambuf_iterator<char>(in), {}};
  }

  const kv::test::TempDirectory directory_;
  const std::string path_ = directory_.path() + "/backup.db";
};

TEST_F(SnapshotFileTest, AppearsOnlyWhenComplete) {
  for (const std::size_t bytes : {std::size_t{512}, std::size_t{3 << 20}}) {
    const absl::Status saved = Save(Whole(bytes));
    ASSERT_TRUE(saved.ok()) << saved;
    EXPECT_EQ(Content(), Whole(bytes));
    EXPECT_EQ(fs::status(path_).permissions(), fs::perms::owner_read | fs::perms::owner_write);
  }
}

TEST_F(SnapshotFileTest, AFailedDownloadKeepsTheOldFile) {
  ASSERT_TRUE(Save(Whole(1024)).ok());
  std::string wrong = Whole(2 << 20);
  wrong[1 << 20] = 'y';
  EXPECT_NE(MessageOf(Save(wrong)).find("do not match their SHA-256"), std::string::npos);
  const std::string whole = Whole(2 << 20);
  for (const std::size_t size : {std::size_t{0}, std::size_t{31}, std::size_t{32 + 511}, whole.size() - 1}) {
    EXPECT_NE(MessageOf(Save(whole.substr(0, size))).find("not whole blocks"), std::string::npos) << size;
  }
  EXPECT_EQ(Content(), Whole(1024));
  EXPECT_FALSE(fs::exists(path_ + ".part"));
}

TEST_F(SnapshotFileTest, AnOverlappingDownloadIsRejected) {
  std::ofstream(path_ + ".part") << "left by a killed run";
  const auto first = SnapshotFileWriter::Create(path_, std::nullopt);
  ASSERT_TRUE(first.ok()) << first.status();
  ASSERT_TRUE((*first)->Append(Whole(2 << 20)).ok());
  EXPECT_TRUE(absl::IsAborted(Save(Whole(512))));
  ASSERT_TRUE((*first)->Finish().ok());
  EXPECT_TRUE(Content() == Whole(2 << 20));
}

}  // namespace
}  // namespace cairn::ctl
