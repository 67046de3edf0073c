#include "kv/feature/etcd/takeover/source_snapshot.h"

#include <absl/strings/escaping.h>
#include <fcntl.h>
#include <fmt/format.h>

#include <algorithm>
#include <tuple>
#include <utility>

#include "etcd/rpc.pb.h"
#include "kv/model/message_writer.h"
#include "kv/model/monotonic_time.h"
#include "kv/model/wire.h"
#include "kv/store/range/scratch_file.h"
#include "kv/telemetry/log/log.h"
#include "raft/base/checksum.h"
#include "raft/base/status.h"

namespace cairn::kv::etcd::takeover {
namespace {

// The kernel would write gigabytes back at once, and the log's syncs would wait behind them.
constexpr std::uint64_t kWritebackBytes = 4 << 20;

class DownloadedFile final : public recovery::BackupBytesInput {
 public:
  explicit DownloadedFile(std::unique_ptr<ScratchFile> file) : file_(std::move(file)) {}

  [[nodiscard]] const std::string& name() const override { return name_; }
  [[nodiscard]] std::uint64_t size() const override { return file_->size(); }
  absl::Status Read(std::uint64_t offset, std::size_t length, std::string& out) override {
    return file_->ReadAt(offset, length, out);
  }

 private:
  const std::string name_ = "etcd's snapshot";
  const std::unique_ptr<ScratchFile> file_;
};

}  // namespace

Progress LoggedProgress(std::function<absl::Status()> check) {
  return [check = std::move(check), checked = MonotonicNow(), logged = MonotonicNow()](
             std::string_view work, std::uint64_t done, std::uint64_t total) mutable {
    const MonotonicTime now = MonotonicNow();
    if (now - checked < absl::Milliseconds(20)) return absl::OkStatus();
    checked = now;
    if (now - logged >= absl::Seconds(5)) {
      logged = now;
      LogInfo(
          "working on etcd's snapshot",
          {{"work", std::string(work)}, {"done", std::to_string(done)}, {"total", std::to_string(total)}});
    }
    return check();
  };
}

absl::StatusOr<Snapshot> DownloadSnapshot(Source& source, const Scratch& scratch, Progress progress) {
  CAIRN_ASSIGN_OR_RETURN(std::unique_ptr<ScratchFile> file,
                         ScratchFile::Open(scratch.path, scratch.reserve_bytes));
  CAIRN_ASSIGN_OR_RETURN(const std::size_t endpoint, source.CurrentEndpoint());
  const auto append = [&](const pb::SnapshotResponse& part) {
    if (file->size() == 0) CAIRN_RETURN_IF_ERROR(file->CheckFreeSpace(part.remaining_bytes()));
    CAIRN_RETURN_IF_ERROR(file->Append(part.blob()));
    if (file->size() % kWritebackBytes < part.blob().size())
      std::ignore = ::sync_file_range(file->descriptor(), 0, 0, SYNC_FILE_RANGE_WRITE);
    return progress("downloading", file->size(), file->size() + part.remaining_bytes());
  };
  CAIRN_RETURN_IF_ERROR(source.NewClient(endpoint)->maintenance().Snapshot(endpoint, {}, append));
  return Snapshot::Open(std::make_unique<DownloadedFile>(std::move(file)), recovery::BackupDigest::kRequired,
                        std::move(progress));
}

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
