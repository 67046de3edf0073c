#include <fmt/format.h>

#include <utility>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/cli/progress.h"
#include "cmd/cairnctl/commands/snapshot/archive_flags.h"
#include "cmd/cairnctl/commands/snapshot/snapshot_file.h"
#include "kv/config/flags.h"
#include "kv/config/make_settings.h"
#include "kv/feature/etcd/format/backup_file.h"
#include "kv/feature/recovery/archive/restore.h"
#include "kv/feature/recovery/backup/restored_directory.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

constexpr Usage kSnapshotRestoreUsage = {
    .path = "snapshot restore",
    .arguments = "<filename>",
    .summary = "Makes the data directory of a member of a new cluster from a backup",
    .details =
        "Run it once for each member, with the same file and the flags that its cairnd will get; then start\n"
        "them all. Keys, leases and their versions are those of the backup. The revision is raised, and\n"
        "what was before it counts as compacted, so that no watcher and no cache takes the new cluster for\n"
        "the old one at an earlier time. Give each restored cluster a token of its own.\n"
        "Also takes etcd's snapshot file, or the data directory of a stopped single-member etcd. To migrate\n"
        "with revisions and history, stop all writers before the snapshot, and give --bump-revision 0.\n"
        "The file - is standard input.\n"
        "With --archive instead of a file, it restores the moment --to, or the newest archived state.",
    .examples =
        "cairnctl snapshot restore backup.db --data-dir /var/lib/cairn   one member, which listens on 2380\n"
        "cairnctl snapshot restore --archive s3://bucket/prod --to 2026-03-01T14:05:00Z --data-dir restored\n"
        "cairnctl snapshot restore backup.db --name n1 --data-dir /var/lib/cairn \\\n"
        "    --initial-cluster-token 2026-12 \\\n"
        "    --initial-cluster n1=http://n1.example:2380,n2=http://n2.example:2380,n3=http://n3.example:2380 "
        "\\\n"
        "    --initial-advertise-peer-urls http://n1.example:2380",
};

struct SnapshotRestoreFlags {
  std::string name = "default";
  std::string data_directory;
  std::string log_directory;
  std::string initial_cluster;
  std::string token = "etcd-cluster";
  std::string peer_urls;
  ArchiveFlags archive;
  std::string to;
  bool skip_hash_check = false;
  std::int64_t bump = kv::kRevisionBump;
  bool mark_compacted = true;

  void AddTo(FlagSet& flags) {
    flags.Add("name", &name, "as cairnd's")
        .Add("data-dir", &data_directory, "as cairnd's: where to restore to; NAME.cairn if empty")
        .Add("wal-dir", &log_directory, "as cairnd's: the log's directory; one below --data-dir if empty")
        .Add("initial-cluster", &initial_cluster, "as cairnd's: all members as NAME=URL,...")
        .Add("initial-cluster-token", &token, "as cairnd's: tells this cluster from others")
        .Add("initial-advertise-peer-urls", &peer_urls,
             "as cairnd's: this member's URLs in --initial-cluster")
        .Add("skip-hash-check", &skip_hash_check, "take a file that lacks the SHA-256 at its end")
        .Add("bump-revision", &bump, "by how much to raise the revision; 0: watchers may see it go backwards")
        .Add("mark-compacted", &mark_compacted, "compact history before the raised revision; always on");
    archive.AddTo(flags);
    flags.Add("to", &to, "with --archive: a revision, an RFC 3339 time, or a duration before now");
  }
};

absl::Status CheckRestoreSource(const CommandContext& context, std::size_t files,
                                const SnapshotRestoreFlags& flags) {
  if (!flags.archive.url.empty())
    return files == 0 ? absl::OkStatus() : BadArguments("give either a file or --archive");
  for (const char* flag : {"to", "archive-history"}) {
    if (context.flags().IsSet(flag)) return BadArguments(fmt::format("--{} needs --archive", flag));
  }
  return files == 1 ? absl::OkStatus() : BadArguments("snapshot restore requires exactly one argument");
}

void UseEtcdutlDefaults(SnapshotRestoreFlags& flags) {
  if (flags.data_directory.empty()) flags.data_directory = flags.name + ".etcd";
  if (flags.peer_urls.empty() && flags.initial_cluster.empty()) flags.peer_urls = "http://localhost:2380";
}

// As in etcdutl, --bump-revision and --mark-compacted are valid only together.
absl::Status CheckBump(const CommandContext& context, const SnapshotRestoreFlags& flags) {
  if (flags.bump < 0) return BadArguments("--bump-revision must not be negative");
  if (context.flags().IsSet("mark-compacted") && flags.mark_compacted != (flags.bump > 0)) {
    return BadArguments(
        "--mark-compacted goes with --bump-revision, and one without the other means nothing");
  }
  return absl::OkStatus();
}

// Applies cairnd's validation and defaults.
absl::StatusOr<kv::Settings> RestoreSettings(const CommandContext& context,
                                             const SnapshotRestoreFlags& flags) {
  std::vector<std::string> arguments;
  const auto add = [&arguments](const char* flag, const std::string& value) {
    if (!value.empty()) arguments.insert(arguments.end(), {flag, value});
  };
  add("--name", flags.name);
  add("--data-dir", flags.data_directory);
  add("--wal-dir", flags.log_directory);
  add("--initial-cluster", flags.initial_cluster);
  add("--initial-cluster-token", flags.token);
  add("--initial-advertise-peer-urls", flags.peer_urls);
  const absl::StatusOr<kv::FlagValues> values = kv::ParseFlags(arguments, {});
  if (!values.ok()) return BadArguments(std::string(MessageOf(values.status())));
  absl::StatusOr<kv::Settings> settings = kv::MakeSettings(*values);
  if (!settings.ok()) return BadArguments(std::string(MessageOf(settings.status())));
  settings->as_etcd = context.options().has_etcd_name();
  return settings;
}

absl::StatusOr<kv::recovery::RestoredMember> RestoreFromArchive(CommandContext& context,
                                                                SnapshotRestoreFlags& flags) {
  if (context.options().has_etcd_name()) UseEtcdutlDefaults(flags);
  CAIRN_RETURN_IF_ERROR(CheckBump(context, flags));
  CAIRN_ASSIGN_OR_RETURN(const kv::Settings settings, RestoreSettings(context, flags));
  return kv::recovery::archive::RestoreMember(
      settings,
      {.url = flags.archive.url,
       .key_file = flags.archive.key_file,
       .history = flags.archive.history,
       .to = context.flags().IsSet("to") ? std::optional(flags.to) : std::nullopt,
       .revision_bump = context.flags().IsSet("bump-revision") ? std::optional(flags.bump) : std::nullopt,
       .progress = ProgressLines(context),
       .notice = [&context](const std::string& line) { context.Err(line + "\n"); },
       .reject_to = BadArguments});
}

absl::StatusOr<kv::recovery::RestoredMember> RestoreFromFile(CommandContext& context, const std::string& path,
                                                             SnapshotRestoreFlags& flags) {
  if (context.options().has_etcd_name()) UseEtcdutlDefaults(flags);
  CAIRN_ASSIGN_OR_RETURN(const kv::Settings settings, RestoreSettings(context, flags));
  CAIRN_RETURN_IF_ERROR(CheckBump(context, flags));
  const auto digest =
      flags.skip_hash_check ? kv::recovery::BackupDigest::kOptional : kv::recovery::BackupDigest::kRequired;
  CAIRN_ASSIGN_OR_RETURN(kv::etcd::BackupFile file,
                         OpenBackup(path, flags.archive.key_file, digest, ProgressLines(context)));
  CAIRN_ASSIGN_OR_RETURN(kv::recovery::RestoredMember member, file.Restore(settings, flags.bump));
  PrintWarnings(context, file);
  return member;
}

absl::Status RunSnapshotRestore(CommandContext& context, const Arguments& arguments,
                                SnapshotRestoreFlags& flags) {
  CAIRN_RETURN_IF_ERROR(CheckRestoreSource(context, arguments.size(), flags));
  CAIRN_ASSIGN_OR_RETURN(const kv::recovery::RestoredMember member,
                         flags.archive.url.empty() ? RestoreFromFile(context, arguments[0], flags)
                                                   : RestoreFromArchive(context, flags));
  context.Err(fmt::format("restored revision {} as member {:x} of the new cluster {:x}\n",
                          member.store.revision.value(), member.identity.member.value(),
                          member.identity.cluster.value()));
  if (flags.initial_cluster.contains(',') && !context.flags().IsSet("initial-cluster-token")) {
    context.Err(
        "restoring this backup again with the same flags creates the same cluster: if a member of "
        "an earlier restore may still run, give an --initial-cluster-token that was never used\n");
  }
  return absl::OkStatus();
}

}  // namespace

constexpr CliCommand kSnapshotRestoreCommand = {kSnapshotRestoreUsage,
                                                WithFlags<SnapshotRestoreFlags, RunSnapshotRestore>};

}  // namespace cairn::ctl
