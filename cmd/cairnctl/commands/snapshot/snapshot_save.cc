#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <optional>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/cli/endpoint_set.h"
#include "cmd/cairnctl/commands/snapshot/snapshot_file.h"
#include "cmd/cairnctl/output/go_text.h"
#include "kv/client/failure.h"
#include "kv/client/login.h"
#include "kv/client/snapshot.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

constexpr Usage kSnapshotSaveUsage = {
    .path = "snapshot save",
    .arguments = "<filename>",
    .summary = "Stores a backup of a member's state in a file",
    .details =
        "The member keeps serving meanwhile. The backup has every write that was acknowledged before the\n"
        "command, which fails if no quorum confirms that. It replaces the file only once it is verified and\n"
        "on the disk. With - or the name of a pipe it is streamed, and complete only if the exit code is 0.\n"
        "With several endpoints, a voter that is up to date is used. If there is none, --consistency s "
        "saves\n"
        "the member that has applied the most, and says what the backup may lack.\n"
        "Under the name etcdctl, the program saves etcd's format.",
    .examples =
        "cairnctl snapshot save /backup/cairn-$(date +%F).db\n"
        "cairnctl --endpoints n2.example:2379 snapshot save backup.db   of this member\n"
        "cairnctl snapshot save backup.db --archive-key-file /etc/cairn/backup.key   encrypted\n"
        "cairnctl snapshot save - | gpg --encrypt --recipient ops > backup.db.gpg",
};

struct SnapshotSaveFlags {
  std::string consistency = "l";
  BackupKeyFlag key;

  void AddTo(FlagSet& flags) {
    key.AddTo(flags);
    flags.Add("consistency", &consistency, "l: linearizable; s: also without a quorum, may be stale",
              {"l", "s"});
  }
};

// The member first syncs its own files, which can be slow.
constexpr std::chrono::milliseconds kSnapshotChunkTimeout{30'000};
// Before the first byte of etcd's format, it scans its whole store.
constexpr std::chrono::milliseconds kSnapshotScanTimeout{600'000};

// Returns `preferred`, or else another endpoint, once it has served a linearizable read. etcd and earlier
// releases send a snapshot without that check.
absl::StatusOr<std::size_t> FindCurrentEndpoint(CommandContext& context,
                                                const RespondingEndpoint& preferred) {
  kv::client::Maintenance& maintenance = context.client().maintenance();
  const absl::Status read = maintenance.Health(preferred.endpoint, context.call_options());
  if (read.ok()) return preferred.endpoint;
  // A learner, or a member under an alarm, rejects reads although it is up to date.
  if (preferred.status.leader() != 0 && !absl::IsUnavailable(read) && !absl::IsDeadlineExceeded(read))
    return preferred.endpoint;
  for (std::size_t other = 0; other < context.client().endpoints().size(); ++other) {
    if (other != preferred.endpoint && maintenance.Health(other, context.call_options()).ok()) return other;
  }
  return kv::client::ToStatus(
      {.code = read.code(),
       .message = fmt::format("no quorum confirms that the member is up to date: {}", MessageOf(read)),
       .endpoint = kv::client::EndpointOf(read),
       .advice = "if the quorum is lost for good, save stale data to a new file with --consistency s"});
}

// A call has just been made, so the token needs no refresh.
absl::Status ReceiveBackup(CommandContext& context, std::size_t endpoint, bool accepts_stale,
                           SnapshotFileWriter& file) {
  kv::client::Endpoints& endpoints = context.client().endpoints();
  const bool etcd_format = context.options().has_etcd_name();
  grpc::ClientContext call;
  if (etcd_format) call.AddMetadata("cairn-snapshot-format", "etcd");
  if (accepts_stale) call.AddMetadata("cairn-snapshot-consistency", "serializable");
  const std::chrono::milliseconds timeout =
      std::max(context.options().command_timeout, kSnapshotChunkTimeout);
  kv::client::CallToken token(endpoints.login());
  CAIRN_RETURN_IF_ERROR(
      kv::client::ToStatus(token.Attach(endpoint, timeout, call), endpoints.name(endpoint)));
  CAIRN_RETURN_IF_ERROR(kv::client::ReceiveSnapshot(
      endpoints.channel(endpoint), call, endpoints.name(endpoint),
      etcd_format ? std::max(timeout, kSnapshotScanTimeout) : timeout,
      [&file](const pb::SnapshotResponse& part) { return file.Append(part.blob()); }));
  return file.Finish();
}

absl::Status RunSnapshotSave(CommandContext& context, const Arguments& arguments,
                             const SnapshotSaveFlags& flags) {
  if (arguments.size() != 1 || arguments[0].empty())
    return BadArguments("snapshot save expects one argument");
  if (flags.consistency != "l" && flags.consistency != "s") return BadFeature("--consistency takes l or s");
  const bool accepts_stale = flags.consistency == "s";
  CAIRN_RETURN_IF_ERROR(context.PrepareClient());
  const std::string& path = arguments[0];
  CAIRN_ASSIGN_OR_RETURN(const auto key, kv::recovery::ReadOptionalKey(flags.key.key_file));
  // Opened first, so that the reader of a named pipe does not wait for ever after a failure.
  CAIRN_ASSIGN_OR_RETURN(const std::unique_ptr<SnapshotFileWriter> file,
                         SnapshotFileWriter::Create(path, key));
  const EndpointSearch search = FindEndpoint(
      context, [](const pb::StatusResponse& status) { return status.leader() != 0 && !status.islearner(); });
  const std::optional<RespondingEndpoint>& preferred = search.found ? search.found : search.other;
  if (!preferred) return search.failure;
  CAIRN_ASSIGN_OR_RETURN(const std::size_t endpoint,
                         accepts_stale ? preferred->endpoint : FindCurrentEndpoint(context, *preferred));
  CAIRN_RETURN_IF_ERROR(ReceiveBackup(context, endpoint, accepts_stale, *file));
  if (accepts_stale) {
    // A stream cannot be read back, and neither etcd's format nor an earlier release's backup has a warning.
    absl::StatusOr<kv::etcd::BackupFile> saved;
    if (!file->is_stream() && !context.options().has_etcd_name())
      saved =
          kv::etcd::BackupFile::Open(path, key, kv::recovery::BackupDigest::kRequired, kv::IgnoreProgress);
    if (saved.ok() && saved->cairn && !saved->Warnings().empty()) {
      PrintWarnings(context, *saved);
    } else if (preferred->status.leader() == 0) {
      context.Err("Warning: the snapshot may lack acknowledged writes, because the member had no leader\n");
    }
  }
  if (file->is_stream()) return absl::OkStatus();  // Standard output may be that stream.
  return context.Write(fmt::format("Snapshot saved at {}\n", PrintableName(path)));
}

}  // namespace

constexpr CliCommand kSnapshotSaveCommand = {kSnapshotSaveUsage,
                                             WithFlags<SnapshotSaveFlags, RunSnapshotSave>};

}  // namespace cairn::ctl
