#include <unordered_set>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/cli/progress.h"
#include "cmd/cairnctl/commands/snapshot/snapshot_file.h"
#include "cmd/cairnctl/output/go_text.h"
#include "kv/feature/recovery/backup/backup_reader.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

constexpr Usage kSnapshotStatusUsage = {
    .path = "snapshot status",
    .arguments = "<filename>",
    .summary = "Verifies a backup and prints a summary",
    .details =
        "Simple output has hash, revision, total keys, total size. All of the file is read and compared "
        "with\n"
        "its checksums. The hash is that of the file: two backups of the same state need not have the same\n"
        "one. For a snapshot or data directory made by etcd, the figures are those of etcdctl 3.4 and 3.5.\n"
        "For a backup of cairn, standard error or the JSON has its cluster version, and the oldest release "
        "that\n"
        "can restore it.\n"
        "Under the names etcdctl and etcdutl, figures and columns are those of etcdutl 3.6.",
    .examples =
        "cairnctl snapshot status backup.db -w table\n"
        "gpg --decrypt backup.db.gpg | cairnctl snapshot status -   from standard input",
};

// As etcdutl 3.6 does, this counts the placeholder of --bump-revision too.
absl::StatusOr<std::int64_t> CountLiveKeys(kv::etcd::Snapshot& source) {
  std::unordered_set<std::string> live;
  CAIRN_RETURN_IF_ERROR(
      source.file().Scan(kv::etcd::kKeyBucket, [&](std::string_view key, std::string_view value) {
        const std::optional<kv::etcd::EtcdChange> change = kv::etcd::DecodeChange(key, value);
        if (!change) return source.InvalidRow(kv::etcd::kKeyBucket, key);
        const auto entry = live.insert(std::string(change->kv.key)).first;
        if (change->deletion) live.erase(entry);
        return absl::OkStatus();
      }));
  return std::ssize(live);
}

absl::StatusOr<SnapshotStatus> ExamineEtcdFormat(CommandContext& context, kv::etcd::Snapshot& source) {
  CAIRN_ASSIGN_OR_RETURN(const kv::etcd::Snapshot::Summary summary, source.Summarize());
  SnapshotStatus status{.hash = summary.hash,
                        .revision = summary.revision.value(),
                        .keys = summary.rows,
                        .bytes = summary.bytes,
                        .storage_version = Printable(source.storage_version())};
  if (context.options().has_etcd_name()) {
    CAIRN_ASSIGN_OR_RETURN(status.keys, CountLiveKeys(source));
  } else if (const auto& label = source.label()) {
    status.keys = label->keys;
    status.bytes = source.input().size();
    status.cluster_version = label->cluster_version;
    status.oldest_release = "0.5.0";  // The first that keeps quotas in this format, whatever the version.
  }
  return status;
}

absl::StatusOr<SnapshotStatus> ExamineCairnFormat(kv::recovery::BackupReader& backup) {
  CAIRN_RETURN_IF_ERROR(backup.VerifyRemaining());
  return SnapshotStatus{
      .hash = static_cast<std::uint32_t>(backup.checksum()),
      .revision = backup.info().revision.value(),
      .keys = backup.info().keys,
      .bytes = backup.size(),
      .cluster_version = backup.info().cluster_version,
      .oldest_release =
          RestoreNeeds::Of(backup.info().cluster_version, backup.info().program).oldest_release};
}

absl::Status RunSnapshotStatus(CommandContext& context, const Arguments& arguments,
                               const BackupKeyFlag& flags) {
  if (arguments.size() != 1) return BadArguments("snapshot status requires exactly one argument");
  CAIRN_RETURN_IF_ERROR(context.Prepare());
  CAIRN_ASSIGN_OR_RETURN(kv::etcd::BackupFile file,
                         OpenBackup(arguments[0], flags.key_file, kv::recovery::BackupDigest::kOptional,
                                    ProgressLines(context)));
  // Without its SHA-256, a stream cannot be told from one that was cut short.
  if (file.etcd && !file.etcd->has_digest() && kv::recovery::IsBackupStream(arguments[0]))
    return absl::DataLossError("the stream is truncated: the SHA-256 at its end is missing");
  CAIRN_ASSIGN_OR_RETURN(SnapshotStatus status, file.etcd ? ExamineEtcdFormat(context, *file.etcd)
                                                          : ExamineCairnFormat(*file.cairn));
  if (!flags.key_file.empty() && !status.oldest_release.empty() &&
      status.cluster_version <= kv::kSupportedClusterVersion)
    status.oldest_release = "0.8.0";  // The first that reads encrypted backups.
  if (file.cairn) PrintWarnings(context, file);
  // Scripts count the columns of the other formats.
  if (!status.oldest_release.empty() && !context.options().has_etcd_name() &&
      !context.options().format.starts_with("json")) {
    const RestoreNeeds needs{.cluster_version = status.cluster_version,
                             .oldest_release = status.oldest_release};
    context.Err(fmt::format("cluster version {}\n", needs.Text()));
  }
  return context.Write(context.printer().Snapshot(status));
}

}  // namespace

constexpr CliCommand kSnapshotStatusCommand = {kSnapshotStatusUsage,
                                               WithFlags<BackupKeyFlag, RunSnapshotStatus>};

}  // namespace cairn::ctl
