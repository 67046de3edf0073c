#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <string_view>

#include "raft/base/status.h"
#include "tests/kv/feature/etcd/format/etcd_files.h"

namespace cairn::kv::test {
namespace {

using testing::HasSubstr;

std::string ErrorOfSnapshot(std::string_view file) {
  auto snapshot = OpenEtcd(file);
  return std::string(MessageOf(snapshot.ok() ? snapshot->Summarize().status() : snapshot.status()));
}

TEST(Bolt, TreesOfEverySizeAreReadBack) {
  BoltContents contents = {{"empty", {}}};
  for (std::size_t i = 0; i < 200; ++i) {
    contents["rows"][fmt::format("{:0200}", i)] = std::string(i % 50 == 7 ? 5000 : i, 'v');
    ASSERT_TRUE(ReadBolt(WriteBolt(contents)).value() == contents) << i;
  }
}

TEST(Bolt, ACycleIsRejected) {
  std::string file = WriteBolt(EtcdContents(100));
  MemoryFile input(file);
  const std::string root = etcd::bolt::BucketReader::Open(input)->buckets().at("key").substr(0, 8);
  file.replace(FromLittleEndian(root) * kTestPageBytes + 24, 8, root);  // Its first child.
  EXPECT_THAT(ErrorOfSnapshot(file), HasSubstr("do not form a tree"));
}

TEST(Bolt, ALoweredElementCountIsRejected) {
  std::string file = WriteBolt(EtcdContents(5));
  --file[3 * kTestPageBytes + 10];
  EXPECT_THAT(ErrorOfSnapshot(file), HasSubstr("wrong position"));
}

TEST(EtcdSnapshot, EveryChangedByteAndEveryTruncationIsRejected) {
  std::string file = WriteBolt(EtcdContents(5));
  recovery::Sha256 digest;
  digest.Add(file);
  file += digest.Finish();
  ASSERT_EQ(ErrorOfSnapshot(file), "");
  for (std::size_t i = 0; i < file.size(); ++i) {
    std::string damaged = file;
    damaged[i] ^= 1;
    EXPECT_NE(ErrorOfSnapshot(damaged), "") << i;
    EXPECT_FALSE(etcd::Snapshot::Open(std::make_unique<MemoryFile>(file.substr(0, i)),
                                      recovery::BackupDigest::kRequired, IgnoreProgress)
                     .ok())
        << i;
  }
}

TEST(EtcdSnapshot, AMissingRevisionIsRejectedUnlessCompacted) {
  BoltContents contents = EtcdContents(5);
  contents["key"].erase(etcd::EncodeRevision({.main = Revision{3}}));
  EXPECT_THAT(ErrorOfSnapshot(WriteBolt(contents)), HasSubstr("lacks revision 3"));
  contents["meta"]["scheduledCompactRev"] = etcd::EncodeRevision({.main = Revision{4}});
  EXPECT_EQ(ErrorOfSnapshot(WriteBolt(contents)), "");
}

TEST(EtcdSnapshot, OnlyKnownStorageVersionsAreRead) {
  BoltContents contents = EtcdContents(5);
  for (const char* version : {"3.6.0", "3.7.0"}) {
    contents["meta"]["storageVersion"] = version;
    EXPECT_EQ(ErrorOfSnapshot(WriteBolt(contents)), "");
  }
  contents["meta"]["storageVersion"] = "4.0.0";
  EXPECT_THAT(ErrorOfSnapshot(WriteBolt(contents)), HasSubstr("storage version 4.0.0"));
  contents.erase("meta");
  EXPECT_THAT(ErrorOfSnapshot(WriteBolt(contents)), HasSubstr("without etcd's"));
}

}  // namespace

}  // namespace cairn::kv::test
