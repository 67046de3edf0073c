#include <fmt/format.h>

#include <utility>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/commands/snapshot/archive_flags.h"
#include "cmd/cairnctl/commands/snapshot/progress_lines.h"
#include "cmd/cairnctl/commands/snapshot/snapshot_warning.h"
#include "kv/config/flags.h"
#include "kv/config/make_settings.h"
#include "kv/etcd/format/etcd_source.h"
#include "kv/etcd/format/restore_file.h"
#include "kv/recovery/archive/restore_member.h"
#include "kv/recovery/backup/restored_directory.h"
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
        "Also takes etcd's snapshot file, or the data directory of a stopped single-member etcd. Then\n"
        "--bump-revision defaults to 0, so that revisions and history stay and watches resume.\n"
        "A snapshot that etcdctl saved from cairn is a backup: its revision is raised.\n"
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

class SnapshotRestoreCommand final : public Command {
 public:
  const Usage& usage() const override { return kSnapshotRestoreUsage; }

  void AddFlags(FlagSet& flags) override {
    flags.Add("name", &name_, "as cairnd's")
        .Add("data-dir", &data_directory_, "as cairnd's: where to restore to; NAME.cairn if empty")
        .Add("wal-dir", &log_directory_, "as cairnd's: the log's directory; one below --data-dir if empty")
        .Add("initial-cluster", &initial_cluster_, "as cairnd's: all members as NAME=URL,...")
        .Add("initial-cluster-token", &token_, "as cairnd's: tells this cluster from others")
        .Add("initial-advertise-peer-urls", &peer_urls_,
             "as cairnd's: this member's URLs in --initial-cluster")
        .Add("skip-hash-check", &skip_hash_check_, "take a file that lacks the SHA-256 at its end")
        .Add("bump-revision", &bump_,
             "by how much to raise the revision; 0: watchers may see it go backwards")
        .Add("mark-compacted", &mark_compacted_, "compact history before the raised revision; always on");
    archive_.AddTo(flags);
    flags.Add("to", &to_, "with --archive: a revision, an RFC 3339 time, or a duration before now");
    flags_ = &flags;
  }

  int Run(CommandContext& context, const FlagSet::Parsed& parsed) override {
    if (const absl::Status valid = CheckSource(parsed.arguments.size()); !valid.ok())
      return context.Fail(valid);
    const absl::StatusOr<kv::recovery::RestoredMember> member =
        archive_.url.empty() ? Restore(context, parsed.arguments[0]) : RestoreArchive(context);
    if (!member.ok()) return context.Fail(member.status());
    if (archive_.url.empty()) {
      MaybePrintSnapshotWarning(context, parsed.arguments[0]);
      WarnOfDroppedQuotas(context, parsed.arguments[0]);
    }
    context.Err(fmt::format("restored revision {} as member {:x} of the new cluster {:x}\n",
                            member->store.revision.value(), member->identity.member.value(),
                            member->identity.cluster.value()));
    if (initial_cluster_.find(',') != std::string::npos && !flags_->IsSet("initial-cluster-token")) {
      context.Err(
          "restoring this backup again with the same flags creates the same cluster: if a member of "
          "an earlier restore may still run, give an --initial-cluster-token that was never used\n");
    }
    return kSuccess;
  }

 private:
  absl::Status CheckSource(std::size_t files) const {
    if (!archive_.url.empty())
      return files == 0 ? absl::OkStatus() : BadArguments("give either a file or --archive");
    for (const char* flag : {"to", "archive-key-file", "archive-history"}) {
      if (flags_->IsSet(flag)) return BadArguments(fmt::format("--{} needs --archive", flag));
    }
    return files == 1 ? absl::OkStatus() : BadArguments("snapshot restore requires exactly one argument");
  }

  absl::StatusOr<kv::recovery::RestoredMember> RestoreArchive(CommandContext& context) {
    if (context.options().has_etcd_name()) UseEtcdDefaults();
    CAIRN_RETURN_IF_ERROR(CheckBump());
    CAIRN_ASSIGN_OR_RETURN(const kv::Settings settings, MakeSettings());
    return kv::recovery::archive::RestoreMember(
        settings, {.url = archive_.url,
                   .key_file = archive_.key_file,
                   .history = archive_.history,
                   .to = flags_->IsSet("to") ? std::optional(to_) : std::nullopt,
                   .revision_bump = flags_->IsSet("bump-revision") ? std::optional(bump_) : std::nullopt,
                   .progress = ProgressLines(context),
                   .notice = [&context](const std::string& line) { context.Err(line + "\n"); },
                   .reject_to = BadArguments});
  }

  absl::StatusOr<kv::recovery::RestoredMember> Restore(CommandContext& context, const std::string& path) {
    const bool as_etcdutl = context.options().has_etcd_name();
    if (as_etcdutl) UseEtcdDefaults();
    const bool from_etcd = as_etcdutl ? kv::etcd::IsSource(path) : kv::etcd::WasWrittenByEtcd(path);
    if (from_etcd && !flags_->IsSet("bump-revision")) bump_ = 0;
    CAIRN_RETURN_IF_ERROR(CheckBump());
    CAIRN_ASSIGN_OR_RETURN(const kv::Settings settings, MakeSettings());
    const auto digest =
        skip_hash_check_ ? kv::recovery::BackupDigest::kOptional : kv::recovery::BackupDigest::kRequired;
    return kv::etcd::RestoreFile(settings, path, digest, bump_, ProgressLines(context));
  }

  void UseEtcdDefaults() {
    as_etcd_ = true;
    if (data_directory_.empty()) data_directory_ = name_ + ".etcd";
    if (peer_urls_.empty() && initial_cluster_.empty()) peer_urls_ = "http://localhost:2380";
  }

  // As in etcdutl, --bump-revision and --mark-compacted are valid only together.
  absl::Status CheckBump() const {
    if (bump_ < 0) return BadArguments("--bump-revision must not be negative");
    if (flags_->IsSet("mark-compacted") && mark_compacted_ != (bump_ > 0)) {
      return BadArguments(
          "--mark-compacted goes with --bump-revision, and one without the other means nothing");
    }
    return absl::OkStatus();
  }

  // Applies cairnd's validation and defaults.
  absl::StatusOr<kv::Settings> MakeSettings() const {
    std::vector<std::string> arguments;
    const auto add = [&arguments](const char* flag, const std::string& value) {
      if (!value.empty()) arguments.insert(arguments.end(), {flag, value});
    };
    add("--name", name_);
    add("--data-dir", data_directory_);
    add("--wal-dir", log_directory_);
    add("--initial-cluster", initial_cluster_);
    add("--initial-cluster-token", token_);
    add("--initial-advertise-peer-urls", peer_urls_);
    const absl::StatusOr<kv::FlagValues> flags = kv::ParseFlags(arguments, {});
    if (!flags.ok()) return BadArguments(std::string(MessageOf(flags.status())));
    absl::StatusOr<kv::Settings> settings = kv::MakeSettings(*flags);
    if (!settings.ok()) return BadArguments(std::string(MessageOf(settings.status())));
    settings->as_etcd = as_etcd_;
    return settings;
  }

  const FlagSet* flags_ = nullptr;
  bool as_etcd_ = false;
  std::string name_ = "default";
  std::string data_directory_;
  std::string log_directory_;
  std::string initial_cluster_;
  std::string token_ = "etcd-cluster";
  std::string peer_urls_;
  ArchiveFlags archive_;
  std::string to_;
  bool skip_hash_check_ = false;
  std::int64_t bump_ = kv::recovery::kRevisionBump;
  bool mark_compacted_ = true;
};

}  // namespace

std::unique_ptr<Command> NewSnapshotRestoreCommand() { return std::make_unique<SnapshotRestoreCommand>(); }

}  // namespace cairn::ctl
