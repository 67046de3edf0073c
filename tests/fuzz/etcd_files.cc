#include "tests/kv/feature/etcd/format/etcd_files.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "kv/feature/etcd/format/etcd_auth.h"
#include "kv/feature/etcd/format/etcd_wal.h"
#include "raft/base/assert.h"
#include "tests/fuzz/target.h"

namespace cairn::fuzz {
namespace {

bool RunEtcdDatabase(std::string_view bytes) {
  std::string file(bytes);
  file.resize(file.size() +
              kv::recovery::BackupPadding(file.size()));  // Otherwise the size alone rejects most inputs.
  absl::StatusOr<kv::etcd::Snapshot> snapshot = kv::test::OpenEtcd(file);
  if (!snapshot.ok() || !snapshot->Summarize().ok() || !kv::etcd::ReadAuthBuckets(*snapshot).ok())
    return false;
  kv::RevisionId last{};
  const auto current = snapshot->ScanChanges([&last](const kv::etcd::EtcdChange& change) {
    CAIRN_ASSERT(change.id > last, "changes are out of order");
    last = change.id;
    const kv::etcd::Row row = kv::etcd::EncodeChange(change);
    const auto again = kv::etcd::DecodeChange(row.key, row.value);
    CAIRN_ASSERT(again && again->kv == change.kv, "a change does not survive an export");
    return absl::OkStatus();
  });
  CAIRN_ASSERT(current.value() >= std::max(last.main, snapshot->compacted()), "the revision is too low");
  return true;
}

std::vector<std::string> EtcdDatabaseSeeds() {
  kv::test::BoltContents compacted = kv::test::EtcdContents(4);
  const std::string revision = kv::etcd::EncodeRevision({.main = kv::Revision{5}});
  compacted["key"][revision + "t"] = "\x0a\x01k";
  compacted["meta"] = {{"finishedCompactRev", revision}, {"storageVersion", "3.6.0"}};
  compacted["auth"]["authEnabled"] = "\1";
  compacted["authUsers"]["u"] = "\x0a\x01u\x12\x01p";
  compacted["authRoles"]["r"] = "\x0a\x01r\x12\x05\x08\x02\x12\x01k";
  return {kv::test::WriteBolt(kv::test::EtcdContents(1)), kv::test::WriteBolt(kv::test::EtcdContents(30)),
          kv::test::WriteBolt(compacted)};
}

bool CheckEtcdWal(std::string_view bytes) {
  kv::test::MemoryFile segment(bytes);
  kv::etcd::WalCheck check({.index = 1, .compacted = kv::Revision{3}, .leases = {kv::LeaseId{7}}});
  const bool read = check.Read(segment).ok();
  check.CheckSoleMember({1}).IgnoreError();
  return read && check.Finish().ok();
}

// As a segment, then as one entry with a valid checksum.
bool RunEtcdWal(std::string_view bytes) {
  return CheckEtcdWal(bytes) || CheckEtcdWal(kv::test::WalBuilder().Record(2, bytes).bytes());
}

std::vector<std::string> EtcdWalSeeds() {
  using kv::test::WalBuilder;
  return {WalBuilder().Entry(1, 4).Entry(2, 8, 5).Entry(3, 9, 5).bytes(), WalBuilder::EncodeEntry(2, 7, 3),
          WalBuilder::EncodeEntry(2, 8, 7)};
}

}  // namespace

extern const Target kEtcdDatabase = {"etcd_database", RunEtcdDatabase, EtcdDatabaseSeeds};
extern const Target kEtcdWal = {"etcd_wal", RunEtcdWal, EtcdWalSeeds};

}  // namespace cairn::fuzz
