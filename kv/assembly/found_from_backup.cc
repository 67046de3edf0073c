#include "kv/assembly/found_from_backup.h"

#include <fmt/format.h>

#include <chrono>
#include <filesystem>
#include <string>

#include "kv/feature/etcd/format/backup_file.h"
#include "kv/feature/recovery/archive/restore.h"
#include "kv/telemetry/log/log.h"
#include "raft/base/assert.h"
#include "raft/base/files.h"
#include "raft/base/status.h"

namespace cairn::kv::assembly {
namespace {

Progress LogRestoreProgress() {
  using Clock = std::chrono::steady_clock;
  return [last = Clock::now()](std::string_view step, std::uint64_t done, std::uint64_t total) mutable {
    if (Clock::now() - last < std::chrono::seconds(10)) return absl::OkStatus();
    last = Clock::now();
    LogInfo("restoring", {{"step", std::string(step)},
                          {"percent", fmt::to_string(done < total ? 100 * done / total : 99)}});
    return absl::OkStatus();
  };
}

absl::StatusOr<recovery::RestoredMember> RestoreSource(const Settings& settings,
                                                       const RestoreSettings& restore) {
  if (!restore.is_archive()) {
    CAIRN_ASSIGN_OR_RETURN(const auto key, recovery::ReadOptionalKey(restore.key_file));
    CAIRN_ASSIGN_OR_RETURN(
        etcd::BackupFile file,
        etcd::BackupFile::Open(restore.source, key, recovery::BackupDigest::kRequired, LogRestoreProgress()));
    for (const std::string& warning : file.Warnings())
      LogWarning("the backup has a warning", {{"text", warning}});
    return file.Restore(settings, restore.revision_bump.value_or(kRevisionBump));
  }
  return recovery::archive::RestoreMember(
      settings, {.url = restore.source,
                 .key_file = restore.key_file,
                 .history = restore.history,
                 .to = restore.to,
                 .revision_bump = restore.revision_bump,
                 .progress = LogRestoreProgress(),
                 .notice = [](const std::string& line) { LogWarning("restoring", {{"note", line}}); },
                 .reject_to = [](const std::string& reason) { return absl::InvalidArgumentError(reason); }});
}

// A restore needs an empty directory. The start writes new ones.
void RemoveSelfSignedFiles(const std::optional<tls::Policy>& policy) {
  if (!policy || !policy->self_signed) return;
  files::RemoveTree(policy->certificate_file);
  files::RemoveTree(policy->key_file);
  std::error_code not_empty;
  std::filesystem::remove(std::filesystem::path(policy->key_file).parent_path(), not_empty);
}

}  // namespace

absl::Status FoundFromBackup(const Settings& settings) {
  CAIRN_ASSERT(settings.restore && !settings.joins && settings.initial_cluster.front().name == settings.name,
               "{} may not restore", settings.name);
  RemoveSelfSignedFiles(settings.client_tls);
  RemoveSelfSignedFiles(settings.peer_tls);
  Settings alone = settings;
  alone.initial_cluster.resize(1);
  const absl::StatusOr<recovery::RestoredMember> member = RestoreSource(alone, *settings.restore);
  if (!member.ok()) {
    recovery::DiscardUnfinishedRestore(settings).IgnoreError();  // The next start tries again.
    return Annotate(member.status(), "--restore-from");
  }
  LogInfo("restored the cluster's data", {{"source", settings.restore->source},
                                          {"revision", fmt::to_string(member->store.revision)},
                                          {"cluster", fmt::format("{:x}", member->identity.cluster)}});
  return absl::OkStatus();
}

}  // namespace cairn::kv::assembly
