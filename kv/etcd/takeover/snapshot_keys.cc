#include "kv/etcd/takeover/snapshot_keys.h"

#include <absl/strings/escaping.h>
#include <fmt/format.h>

#include <algorithm>

#include "etcd/rpc.pb.h"
#include "kv/model/message_writer.h"
#include "kv/model/wire.h"
#include "raft/base/checksum.h"
#include "raft/base/status.h"

namespace cairn::kv::etcd::takeover {
namespace {

std::uint64_t HashOfRecord(KeyValueView kv) {
  const std::string_view value = std::exchange(kv.value, {});
  std::string rest;
  AppendKeyValue(rest, kv);
  return Checksum(value, Checksum(rest));
}

}  // namespace

SnapshotKeys::KeyHash SnapshotKeys::HashOfKey(std::string_view key) {
  return {Checksum(key, 1), Checksum(key, 2)};
}

absl::StatusOr<SnapshotKeys> SnapshotKeys::Read(Snapshot& snapshot, Revision at) {
  SnapshotKeys keys;
  const auto apply = [&](const EtcdChange& change) {
    if (change.id.main > at) return absl::OkStatus();
    if (change.deletion) {
      keys.records_.erase(HashOfKey(change.kv.key));
    } else {
      keys.records_[HashOfKey(change.kv.key)] = HashOfRecord(change.kv);
    }
    return absl::OkStatus();
  };
  CAIRN_ASSIGN_OR_RETURN(const Revision last, snapshot.ScanChanges(apply));
  keys.revision_ = std::min(at, last);
  return keys;
}

absl::Status SnapshotKeys::Compare(Reader& reader, const Progress& progress) const {
  std::size_t equal = 0;
  CAIRN_RETURN_IF_ERROR(ScanKeys(reader, revision_, [&](const KeyValueView& kv) {
    const auto found = records_.find(HashOfKey(kv.key));
    if (found != records_.end() && found->second == HashOfRecord(kv))
      return progress("comparing keys", ++equal, records_.size());
    return absl::FailedPreconditionError(fmt::format("the key \"{}\" differs from etcd's at revision {}",
                                                     absl::CHexEscape(std::string(kv.key.substr(0, 200))),
                                                     revision_));
  }));
  if (equal == records_.size()) return absl::OkStatus();
  return absl::FailedPreconditionError(
      fmt::format("etcd has {} keys at revision {}, and cairn {}", records_.size(), revision_, equal));
}

absl::Status ScanKeys(Reader& reader, Revision revision,
                      absl::FunctionRef<absl::Status(const KeyValueView&)> visit) {
  etcdserverpb::RangeRequest all;
  all.set_key(std::string(1, '\0'));
  all.set_range_end(all.key());
  all.set_revision(revision.value());
  CAIRN_ASSIGN_OR_RETURN(const std::unique_ptr<RangeCursor> cursor, reader.OpenRange(all, {}));
  while (true) {
    CAIRN_ASSIGN_OR_RETURN(const RangePiece piece, cursor->Next({}));
    const std::string fields = Flatten(piece.body);
    for (wire::FieldReader field(fields); field.Next();) {
      if (field.field() != etcdserverpb::RangeResponse::kKvsFieldNumber) continue;
      const std::optional<KeyValueView> kv = DecodeKeyValue(field.bytes());
      if (!kv) return absl::DataLossError("store: a record is not a key and value");
      CAIRN_RETURN_IF_ERROR(visit(*kv));
    }
    if (piece.last) return absl::OkStatus();
  }
}

}  // namespace cairn::kv::etcd::takeover
