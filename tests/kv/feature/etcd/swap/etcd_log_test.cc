#include "kv/feature/etcd/swap/etcd_log.h"

#include <gtest/gtest.h>

#include "tests/kv/feature/etcd/swap/etcd_messages.h"

namespace cairn::kv::etcd::swap {
namespace {

struct TestLog {
  TestLog() { wal.Record(kv::etcd::kMetadataRecord, Field(1, 7) + Field(2, 9)); }

  TestLog& Add(int type, const std::string& data) {
    wal.Record(type, data);
    return *this;
  }
  TestLog& Entry(int term, int index, std::string_view data) {
    return Add(kv::etcd::kEntryRecord, Field(2, term) + Field(3, index) + Nested(4, data));
  }
  TestLog& Commit(int index) { return Add(kv::etcd::kStateRecord, Field(3, index)); }
  TestLog& Snapshot(int term, int index) {
    return Add(kv::etcd::kSnapshotRecord, Field(1, index) + Field(2, term));
  }

  [[nodiscard]] std::string Recovered() const {
    const auto log = ReadLog({wal.bytes()});
    if (!log.ok()) return "error";
    std::string all;
    const absl::Status scanned = log->ScanAfter(0, [&](const EtcdLog::Entry& entry) {
      all += entry.data;
      return absl::OkStatus();
    });
    return scanned.ok() ? all : "error";
  }

  kv::test::WalBuilder wal;
};

TestLog ThreeEntries() { return TestLog().Entry(1, 1, "a").Entry(1, 2, "b").Entry(1, 3, "c"); }

TEST(EtcdLog, ALaterLeaderReplacesEntries) { EXPECT_EQ(ThreeEntries().Entry(2, 2, "x").Recovered(), "ax"); }

TEST(EtcdLog, OnlyACommittedSnapshotReplacesEntries) {
  EXPECT_EQ(ThreeEntries().Commit(2).Snapshot(1, 2).Recovered(), "c");
  EXPECT_EQ(ThreeEntries().Snapshot(2, 9).Recovered(), "abc");
  EXPECT_EQ(ThreeEntries().Snapshot(2, 9).Entry(2, 10, "x").Commit(9).Recovered(), "x");
  EXPECT_EQ(ThreeEntries().Snapshot(2, 2).Commit(2).Recovered(), "");
}

std::string SentToPeer(const TestLog& source, std::uint64_t after) {
  const EtcdLog log = ReadLog({source.wal.bytes()}).value();
  std::string all;
  const absl::Status status =
      ScanPeerLog([&](const kv::v1::ComparisonRequest& request) { return ReadLogPage(log, request); }, after,
                  log.last().index,
                  [&](const EtcdLog::Entry& entry) {
                    all.append(entry.data).append(",");
                    return absl::OkStatus();
                  });
  return status.ok() ? all : "error";
}

TEST(EtcdLog, APeerGetsEntriesBelowTheSnapshotOnlyIfTheyLedToIt) {
  EXPECT_EQ(SentToPeer(ThreeEntries().Commit(2).Snapshot(1, 1).Snapshot(1, 2), 0), "a,b,c,");
  EXPECT_EQ(SentToPeer(ThreeEntries().Snapshot(2, 2).Commit(2), 0), "error");
  EXPECT_EQ(SentToPeer(ThreeEntries().Snapshot(1, 9).Commit(9), 8), "error");
}

TEST(EtcdLog, APeerGetsEntriesOfAnySize) {
  for (const std::size_t bytes : {0U, (1U << 20) - 1, 1U << 20, 5U << 20}) {
    std::string large(bytes, 'x');
    const std::string sent = SentToPeer(ThreeEntries().Entry(1, 4, large).Entry(1, 5, "e"), 2);
    EXPECT_TRUE(sent == large.insert(0, "c,").append(",e,")) << bytes;
  }
}

TEST(EtcdLog, MissingEntriesAreAnError) {
  EXPECT_EQ(ThreeEntries().Entry(1, 5, "x").Recovered(), "error");
  EXPECT_EQ(ThreeEntries().Commit(4).Recovered(), "error");
}

TEST(EtcdLog, OnlyTheLastSegmentMayBeTorn) {
  std::string bytes = ThreeEntries().Entry(1, 4, std::string(2000, 'x')).wal.bytes();
  EXPECT_EQ(ReadLog({bytes.substr(0, 1000)}).value().last().index, 3);
  bytes[600] = 'y';
  EXPECT_TRUE(absl::IsDataLoss(ReadLog({bytes}).status()));
  bytes.replace(512, 512, 512, '\0');
  EXPECT_EQ(ReadLog({bytes}).value().last().index, 3);
  EXPECT_TRUE(absl::IsDataLoss(ReadLog({bytes, ""}).status()));
}

}  // namespace

}  // namespace cairn::kv::etcd::swap
