#include "kv/feature/etcd/format/backup_file.h"

#include <fmt/format.h>

#include <memory>
#include <utility>

#include "kv/feature/etcd/format/bolt.h"
#include "kv/feature/etcd/format/etcd_schema.h"
#include "kv/feature/etcd/format/etcd_source.h"
#include "kv/feature/etcd/format/import_store.h"
#include "kv/store/prefix_quota/quota_rows.h"
#include "raft/base/byte_order.h"
#include "raft/base/status.h"

namespace cairn::kv::etcd {
namespace {

constexpr std::size_t kDatabaseHeadBytes = bolt::kPageHeaderBytes + sizeof bolt::kMagic;

// A stream of etcd's format is read into memory, so endless zeros must not pass for one.
bool HasDatabaseMagic(std::string_view head) {
  return head.size() == kDatabaseHeadBytes && StartsLikeDatabase(head) &&
         FromLittleEndian(head.substr(bolt::kPageHeaderBytes)) == bolt::kMagic;
}

class ReportingInput final : public recovery::BackupBytesInput {
 public:
  ReportingInput(std::unique_ptr<recovery::BackupBytesInput> input, Progress progress)
      : input_(std::move(input)), progress_(std::move(progress)) {}

  [[nodiscard]] const std::string& name() const override { return input_->name(); }
  [[nodiscard]] std::uint64_t size() const override { return input_->size(); }
  absl::Status Read(std::uint64_t offset, std::size_t length, std::string& out) override {
    CAIRN_RETURN_IF_ERROR(progress_("unpacking the backup", offset, size()));
    return input_->Read(offset, length, out);
  }

 private:
  const std::unique_ptr<recovery::BackupBytesInput> input_;
  const Progress progress_;
};

}  // namespace

absl::StatusOr<BackupFile> BackupFile::Open(const std::string& path,
                                            const std::optional<recovery::ObjectKey>& key,
                                            recovery::BackupDigest digest, const Progress& progress) {
  const auto of_etcd = [](absl::StatusOr<Snapshot> snapshot) -> absl::StatusOr<BackupFile> {
    if (!snapshot.ok()) return snapshot.status();
    return BackupFile{.etcd = std::make_unique<Snapshot>(*std::move(snapshot))};
  };
  std::unique_ptr<recovery::BackupBytesInput> input;
  if (key || recovery::IsBackupStream(path)) {
    CAIRN_ASSIGN_OR_RETURN(auto stream, recovery::OpenBackupStream(path, key));
    std::string head;
    CAIRN_RETURN_IF_ERROR(stream->Read(0, kDatabaseHeadBytes, head));
    if (HasDatabaseMagic(head)) {
      CAIRN_RETURN_IF_ERROR(stream->ReadAll());
      return of_etcd(Snapshot::Open(std::move(stream), digest, progress));
    }
    CAIRN_RETURN_IF_ERROR(stream->ReadSizeFromHeader());
    input = std::move(stream);
  } else if (IsSource(path)) {
    return of_etcd(OpenSource(path, digest, progress));
  } else {
    CAIRN_ASSIGN_OR_RETURN(input, recovery::OpenBackupFile(path));
  }
  CAIRN_ASSIGN_OR_RETURN(
      auto reader,
      recovery::BackupReader::Open(std::make_unique<ReportingInput>(std::move(input), progress), digest));
  return BackupFile{.cairn = std::move(reader)};
}

std::vector<std::string> BackupFile::Warnings() {
  // A snapshot that etcdctl saved from cairn has a label, and keeps its quotas.
  std::vector<std::string> warnings = {cairn ? cairn->info().warning : "",
                                       etcd && !etcd->label() ? WarningOfDroppedQuotas(etcd->file()) : ""};
  std::erase(warnings, "");
  return warnings;
}

absl::StatusOr<recovery::RestoredMember> BackupFile::Restore(const Settings& settings,
                                                             std::int64_t revision_bump) {
  if (cairn) return recovery::RestoreDirectory(settings, *cairn, revision_bump);
  const auto convert = [this](const std::string& directory, const recovery::RestoreOptions& options) {
    return ImportStore(*etcd, directory, options);
  };
  return recovery::RestoreDirectory(settings, convert, revision_bump);
}

std::string WarningOfDroppedQuotas(bolt::BucketReader& file) {
  PrefixQuotaTable table;
  const absl::Status read = file.Scan(kQuotaBucket, [&](std::string_view row, std::string_view value) {
    return table.all().size() < kMaxQuotas && schema::DecodeQuotaRow(row, value, table)
               ? absl::OkStatus()
               : absl::DataLossError("invalid row");
  });
  if (!read.ok() || table.empty()) return "";
  std::string text =
      "prefix quotas do not pass through etcd's files; on cairn, set these again with 'cairnctl quota set':";
  for (const auto& quota : table.all())
    text += fmt::format(" {} ({} bytes{}),", PrefixText(quota->prefix), quota->max_bytes.load(),
                        quota->max_keys > 0 ? fmt::format(", {} keys", quota->max_keys.load()) : "");
  text.pop_back();
  return text;
}

}  // namespace cairn::kv::etcd
