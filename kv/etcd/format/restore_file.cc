#include "kv/etcd/format/restore_file.h"

#include <fmt/format.h>

#include <filesystem>
#include <memory>
#include <utility>

#include "kv/etcd/format/etcd_schema.h"
#include "kv/etcd/format/etcd_snapshot.h"
#include "kv/etcd/format/etcd_source.h"
#include "kv/etcd/format/import_store.h"
#include "kv/store/prefix_quota/quota_rows.h"
#include "raft/base/files.h"
#include "raft/base/status.h"

namespace cairn::kv::etcd {

bool WasWrittenByEtcd(const std::string& path) {
  std::string head;
  return IsSource(path) && (!files::ReadAt(path, 0, kLabelEnd, head).ok() || !BackupLabelOf(head));
}

absl::StatusOr<recovery::RestoredMember> RestoreFile(const Settings& settings, const std::string& path,
                                                     recovery::BackupDigest digest,
                                                     std::int64_t revision_bump, const Progress& progress) {
  if (IsSource(path)) {
    CAIRN_ASSIGN_OR_RETURN(Snapshot source, OpenSource(path, digest, progress));
    const auto convert = [&source](const std::string& directory, const recovery::RestoreOptions& options) {
      return ImportStore(source, directory, options);
    };
    return recovery::RestoreDirectory(settings, convert, revision_bump);
  }
  CAIRN_ASSIGN_OR_RETURN(std::unique_ptr<recovery::BackupBytesInput> input, recovery::OpenBackupFile(path));
  CAIRN_ASSIGN_OR_RETURN(const auto backup, recovery::BackupReader::Open(std::move(input), digest));
  return recovery::RestoreDirectory(settings, *backup, revision_bump);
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

std::string WarningOfDroppedQuotas(const std::string& path) {
  if (!WasWrittenByEtcd(path)) return "";
  std::string database = path;
  for (const char* const below : {"/snap/db", "/member/snap/db"}) {
    if (std::error_code error; std::filesystem::exists(path + below, error)) database = path + below;
  }
  const auto input = recovery::OpenBackupFile(database);
  if (!input.ok()) return "";
  absl::StatusOr<bolt::BucketReader> file = bolt::BucketReader::Open(**input);
  return file.ok() ? WarningOfDroppedQuotas(*file) : "";
}

}  // namespace cairn::kv::etcd
