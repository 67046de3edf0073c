#include <fmt/format.h>

#include <algorithm>
#include <chrono>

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
        "The member keeps serving meanwhile. The file holds everything as of one revision; it appears under\n"
        "its name when all of it is on the disk and was compared with its checksum. With several endpoints\n"
        "the first voter that knows a leader is used, or else the member that has applied the most.\n"
        "If no quorum confirms that member's state, a warning says what the file may lack.\n"
        "Under the name etcdctl, the program saves etcd's format.",
    .examples =
        "cairnctl snapshot save /backup/cairn-$(date +%F).db\n"
        "cairnctl --endpoints n2.example:2379 snapshot save backup.db   of this member",
};

// The member first syncs its own files, which can be slow.
constexpr std::chrono::milliseconds kSnapshotChunkTimeout{30'000};
// Before the first byte of etcd's format, it scans its whole store.
constexpr std::chrono::milliseconds kSnapshotScanTimeout{600'000};

// A member without a leader may be far behind, but after the loss of a quorum there is no other.
absl::StatusOr<RespondingEndpoint> ChooseEndpoint(CommandContext& context) {
  const EndpointSearch search = FindEndpoint(
      context, [](const pb::StatusResponse& status) { return status.leader() != 0 && !status.islearner(); });
  if (search.found.has_value()) return *search.found;
  if (search.other.has_value()) return *search.other;
  return search.failure;
}

// ChooseEndpoint() has just made a call, so the token needs no refresh.
absl::Status ReceiveEtcdFormat(kv::client::Endpoints& endpoints, std::size_t endpoint,
                               std::chrono::milliseconds timeout, kv::client::TakeSnapshotPart take) {
  grpc::ClientContext call;
  call.AddMetadata("cairn-snapshot-format", "etcd");
  kv::client::CallToken token(endpoints.login());
  CAIRN_RETURN_IF_ERROR(
      kv::client::ToStatus(token.Attach(endpoint, timeout, call), endpoints.name(endpoint)));
  return kv::client::ReceiveSnapshot(endpoints.channel(endpoint), call, endpoints.name(endpoint),
                                     std::max(timeout, kSnapshotScanTimeout), take);
}

absl::Status SaveSnapshot(CommandContext& context, std::size_t endpoint, const std::string& path) {
  CAIRN_ASSIGN_OR_RETURN(const std::unique_ptr<SnapshotFileWriter> file, SnapshotFileWriter::Create(path));
  kv::client::CallOptions options = context.call_options();
  options.timeout = std::max(options.timeout, kSnapshotChunkTimeout);
  const auto append = [&file](const pb::SnapshotResponse& part) { return file->Append(part.blob()); };
  CAIRN_RETURN_IF_ERROR(
      context.options().has_etcd_name()
          ? ReceiveEtcdFormat(context.client().endpoints(), endpoint, options.timeout, append)
          : context.client().maintenance().Snapshot(endpoint, options, append));
  return file->Finish();
}

absl::Status RunSnapshotSave(CommandContext& context, const Arguments& arguments) {
  if (arguments.size() != 1) return BadArguments("snapshot save expects one argument");
  CAIRN_RETURN_IF_ERROR(context.PrepareClient());
  CAIRN_ASSIGN_OR_RETURN(const RespondingEndpoint endpoint, ChooseEndpoint(context));
  const std::string& path = arguments[0];
  CAIRN_RETURN_IF_ERROR(SaveSnapshot(context, endpoint.endpoint, path));
  // Neither etcd's format nor an earlier release's backup has a warning of its own.
  if (!MaybePrintSnapshotWarning(context, path) && endpoint.status.leader() == 0)
    context.Err("Warning: the snapshot may lack acknowledged writes, because the member had no leader\n");
  return context.Write(fmt::format("Snapshot saved at {}\n", PrintableName(path)));
}

}  // namespace

constexpr CliCommand kSnapshotSaveCommand = {kSnapshotSaveUsage, WithoutFlags<RunSnapshotSave>};

}  // namespace cairn::ctl
