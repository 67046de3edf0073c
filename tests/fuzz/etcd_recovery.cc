#include "kv/feature/etcd/swap/etcd_log.h"
#include "kv/feature/etcd/swap/etcd_members.h"
#include "kv/feature/etcd/swap/etcd_release.h"
#include "raft/base/assert.h"
#include "tests/fuzz/target.h"
#include "tests/kv/feature/etcd/swap/etcd_messages.h"

namespace cairn::fuzz {
namespace {

// Each field of `bytes` becomes a record of that type, with a valid checksum.
bool RecoverEtcdLog(std::string_view bytes, kv::etcd::swap::EtcdMembers& members) {
  kv::test::WalBuilder wal;
  for (kv::wire::FieldReader records(bytes); records.Next();)
    wal.Record(static_cast<int>(records.field()), records.bytes());
  const auto log = kv::etcd::swap::ReadLog({wal.bytes()});
  if (!log.ok()) return false;
  const absl::Status sent = kv::etcd::swap::ScanPeerLog(
      [&](const kv::v1::ComparisonRequest& request) { return kv::etcd::swap::ReadLogPage(*log, request); },
      log->readable_after(), log->last().index,
      [](const kv::etcd::swap::EtcdLog::Entry&) { return absl::OkStatus(); });
  CAIRN_ASSERT(sent.ok(), "a peer cannot read the log");
  std::uint64_t index = log->snapshot().index;
  const absl::Status scanned = log->ScanAfter(0, [&](const kv::etcd::swap::EtcdLog::Entry& entry) {
    ++index;
    CAIRN_ASSERT(entry.index == index, "the log has a gap");
    return entry.changes_members ? members.ApplyChange(entry.data, 1) : members.ApplyRequest(entry.data);
  });
  return scanned.ok();
}

bool RunEtcdRecovery(std::string_view bytes) {
  kv::etcd::swap::EtcdMembers members;
  const bool recovered =
      RecoverEtcdLog(bytes, members) || members.LoadSnapshot(kv::etcd::swap::SnapFile(bytes)).ok();
  CAIRN_ASSERT(!recovered || members.ToMembers().config.IsValid(), "the configuration is invalid");
  return recovered || kv::etcd::swap::ReadLog({bytes}).ok() ||
         (!bytes.empty() && kv::etcd::swap::ChecksOfRelease(bytes, "").ok());
}

std::vector<std::string> EtcdRecoverySeeds() {
  using kv::etcd::swap::Field;
  using kv::etcd::swap::Nested;
  const std::string publish =
      Nested(2, "PUT") + Nested(3, "/0/members/1/attributes") + Nested(4, R"({"name":"n"})");
  const std::string log =
      Nested(1, Field(1, 1)) +
      Nested(2, Field(1, 1) + Field(3, 1) +
                    Nested(4, kv::etcd::swap::ConfChange(0, 1, R"({"peerURLs":["u"]})"))) +
      Nested(2, Field(3, 2) + Nested(4, publish)) +
      Nested(2, Field(3, 3) + Nested(4, Nested(1301, Field(1, 1) + Nested(2, Nested(1, "n")))));
  return {"v3.5.16", log, log + Nested(5, Field(1, 2)) + Nested(3, Field(3, 2)),
          std::string(kv::etcd::swap::kV2Store),
          kv::test::WalBuilder().Record(1, Field(1, 1)).Entry(1, 4).bytes()};
}

}  // namespace

extern const Target kEtcdRecovery = {"etcd_recovery", RunEtcdRecovery, EtcdRecoverySeeds};

}  // namespace cairn::fuzz
