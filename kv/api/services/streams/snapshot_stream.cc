// etcdserverpb.Maintenance/Snapshot: a backup in cairn's or etcd's format (docs/operating/backups.md).
#include <absl/functional/any_invocable.h>
#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "etcd/rpc.pb.h"
#include "kv/api/backend/header.h"
#include "kv/api/protocol/errors.h"
#include "kv/api/protocol/wire.h"
#include "kv/api/rpc/server_call.h"
#include "kv/api/services/services.h"
#include "kv/model/errors.h"
#include "kv/model/etcd_version.h"
#include "kv/telemetry/log/log.h"
#include "raft/base/assert.h"
#include "raft/base/status.h"

namespace cairn::kv::api {
namespace {

// Bytes per message, as in etcd.
constexpr std::size_t kBlobBytes = 32 << 10;

// Poll interval while waiting for another backup to end.
constexpr std::chrono::milliseconds kBackupPollInterval{50};

absl::StatusOr<bool> WantsCairnFormat(const ClientMetadata& metadata) {
  if (metadata.snapshot_format == "cairn") return true;
  if (metadata.snapshot_format.value_or("etcd") == "etcd") return false;
  return absl::InvalidArgumentError("cairn-snapshot-format must be cairn or etcd");
}

// Like a linearizable read, it outlasts an election. Blocks.
bool ConfirmState(Backend& backend, std::chrono::milliseconds timeout) {
  const raft::AwaitedStatus confirmed;
  backend.leader_wait.ReadBarrier({.deadline = std::chrono::steady_clock::now() + timeout},
                                  confirmed.Setter());
  return confirmed.WaitFor(timeout).value_or(DeadlinePassed()).ok();
}

// cairnctl and the C++ client say what they accept. etcd's clients cannot, and their recovery procedures take
// a snapshot from the survivor of a lost quorum. Like etcd, a member serves them if it was current at some
// time since its start; one that returns after a long absence has never been.
bool AcceptsStaleState(const Backend& backend, const ClientMetadata& metadata) {
  if (metadata.snapshot_consistency) return metadata.snapshot_consistency == "serializable";
  return !metadata.snapshot_format && backend.start_gate->is_open() && !backend.deps.group.has_leader();
}

// Brings the member up to date, or returns what its state may lack. A job would replace a newer backup with
// that state, so only a client that accepts it gets it. Blocks.
absl::StatusOr<std::string> ConfirmStateOrWarn(Backend& backend, const ClientMetadata& metadata) {
  constexpr std::chrono::milliseconds kBestEffortTimeout{3000};
  if (ConfirmState(backend, std::min(kBestEffortTimeout, backend.options.leader_timeout))) return "";
  if (!AcceptsStaleState(backend, metadata) && backend.options.leader_timeout > kBestEffortTimeout &&
      ConfirmState(backend, backend.options.leader_timeout - kBestEffortTimeout))
    return "";
  if (backend.stopping.load()) return errors::Stopped();
  if (backend.IsUninitialized()) {
    return absl::FailedPreconditionError(
        "this member has not yet received the cluster's data; take the snapshot from another one");
  }
  // Not Unavailable, which etcd's Go client retries on this stream without end.
  if (!AcceptsStaleState(backend, metadata)) {
    return absl::FailedPreconditionError(
        "no quorum confirms that this member is up to date; take the snapshot from another one, or accept "
        "stale data with `cairnctl snapshot save --consistency s`");
  }
  const raft::GroupStatus group = backend.deps.group.status();
  std::string warning =
      fmt::format("the snapshot may lack acknowledged writes after revision {}, because member {:x} {}",
                  backend.deps.reader.current_revision(), group.self,
                  group.leader ? "could not confirm that it was up to date" : "had no leader");
  if (!group.leader && group.last > group.applied) {
    warning += fmt::format("; its log has further entries ({}), which --force-new-cluster would keep",
                           group.last.value() - group.applied.value());
  }
  LogWarning(warning);
  return warning;
}

// The worker reads one piece ahead, so a client holds at most two pieces. It also pins the checkpoint until
// the stream ends or times out.
class SnapshotStream final : public StreamDriver, private Completion {
 public:
  explicit SnapshotStream(ServerCall& call) : call_(call) {}

  ~SnapshotStream() override {
    if (!counted_) return;
    // Closing a source deletes a directory tree; the backup counts until that is done.
    OnWorker([&backend = call_.backend(), source = std::move(source_)]() mutable {
      source.reset();
      backend.backups.fetch_sub(1);
    });
  }
  SnapshotStream(const SnapshotStream&) = delete;
  SnapshotStream& operator=(const SnapshotStream&) = delete;

  void Start() override { call_.Read(); }

  void OnRead(const Bytes& /*message*/) override {  // The request has no fields.
    if (!call_.backend().deps.maintenance.open_snapshot) {
      return call_.Finish(NotImplemented("backups", "this server keeps nothing on a disk"));
    }
    const absl::StatusOr<bool> cairn_format = WantsCairnFormat(call_.context().metadata);
    if (!cairn_format.ok()) return call_.Finish(cairn_format.status());
    cairn_format_ = *cairn_format;
    BeginOrWait();
  }

  void OnHalfClosed() override { call_.Finish(RequestMissing()); }
  void OnWritten() override { SendNext(); }
  void OnCancelled() override {
    call_.backend().metrics.CountCancelled();
    abandoned_ = true;
  }
  [[nodiscard]] bool HandleAbort(const absl::Status& /*reason*/) override {
    abandoned_ = true;
    return false;
  }
  [[nodiscard]] bool TryDetach() override { return !reading_ && !queued_; }

 private:
  // The output of one job, owned by the worker until OnCompletion().
  struct Piece {
    std::string bytes;  // Empty while the source prepares.
    bool last = false;  // The digest.
  };

  void BeginOrWait() {
    counted_ = call_.backend().backups.fetch_add(1) < kMaxBackups;
    if (counted_) return ReadAhead();
    call_.backend().backups.fetch_sub(1);
    queued_ = true;
    call_.poller().loop().After(kBackupPollInterval, [this] { OnTimer(); });
  }

  void OnTimer() {
    queued_ = false;
    if (!call_.finished() && !call_.done()) BeginOrWait();
    call_.DestroyIfDone();  // May destroy this.
  }

  void OnCompletion() override {
    reading_ = false;
    if (!call_.finished() && !call_.done() && idle_) SendNext();
    call_.DestroyIfDone();  // May destroy this.
  }

  void OnWorker(absl::AnyInvocable<void()> job) {
    const bool taken = call_.backend().backup_worker.Run(std::move(job));
    CAIRN_ASSERT(taken, "a backup has one job at a time, and there are {} at most", kMaxBackups);
  }

  void ReadAhead() {
    reading_ = true;
    OnWorker([this] {
      next_ = ReadPiece();
      call_.poller().completions().Push(*this);
    });
  }

  // On the worker's thread.
  absl::StatusOr<std::unique_ptr<BackupStream>> OpenSource() {
    Backend& backend = call_.backend();
    CAIRN_ASSIGN_OR_RETURN(std::string warning, ConfirmStateOrWarn(backend, call_.context().metadata));
    return backend.deps.maintenance.open_snapshot(
        cairn_format_ ? SnapshotFormat::kCairn : SnapshotFormat::kEtcd,
        {.program = backend.options.build_version,
         .cluster_id = backend.deps.identity.cluster_id,
         .member_id = backend.deps.identity.member_id,
         .warning = std::move(warning)});
  }

  // On the worker's thread. Each job is short, so that backups take turns and end soon when cancelled.
  absl::StatusOr<Piece> ReadPiece() {
    Backend& backend = call_.backend();
    if (backend.stopping.load()) return errors::Stopped();
    if (abandoned_) return RequestCanceled();
    if (source_ == nullptr) {
      began_ = std::chrono::steady_clock::now();
      CAIRN_ASSIGN_OR_RETURN(source_, OpenSource());
    }
    if (!prepared_) {
      CAIRN_ASSIGN_OR_RETURN(prepared_, source_->Prepare());
      if (!prepared_) return Piece{};
      remaining_ = source_->bytes();
    }
    CAIRN_ASSIGN_OR_RETURN(std::string bytes, source_->Next());
    if (!bytes.empty()) return Piece{.bytes = std::move(bytes)};
    backend.backup_durations.Add(std::chrono::steady_clock::now() - began_);
    return Piece{.bytes = source_->Digest(), .last = true};
  }

  // Sends one message of the current piece. At its end, switches to the next piece and reads ahead.
  void SendNext() {
    idle_ = false;
    while (sent_ == current_.bytes.size()) {
      if (reading_ || !next_) {
        idle_ = true;             // OnCompletion() continues.
        call_.UntrackResponse();  // This wait is not the client's fault.
        return;
      }
      absl::StatusOr<Piece> next = *std::exchange(next_, std::nullopt);
      if (!next.ok()) return call_.Finish(ToEtcdError(next.status()));
      current_ = *std::move(next);
      sent_ = 0;
      if (!current_.last) ReadAhead();
    }
    call_.TrackChunk();
    etcdserverpb::SnapshotResponse message;
    // The header has no revision, since the store's may differ from the snapshot's.
    FillHeader(call_.backend(), Revision{0}, message);
    message.set_version(std::string(kEtcdVersion));
    message.set_blob(current_.bytes.substr(sent_, kBlobBytes));
    sent_ += message.blob().size();
    if (current_.last) return call_.WriteAndFinish(EncodeMessage(message));
    remaining_ -= message.blob().size();
    message.set_remaining_bytes(remaining_);
    call_.Write(EncodeMessage(message));
  }

  ServerCall& call_;
  bool cairn_format_ = false;
  bool queued_ = false;                 // A timer is set.
  bool counted_ = false;                // In Backend::backups.
  std::atomic<bool> abandoned_{false};  // The call was cancelled or aborted.
  Piece current_;                       // Being sent.
  std::size_t sent_ = 0;                // Bytes sent of `current_`.
  bool idle_ = true;                    // Waiting for the next piece.
  std::uint64_t remaining_ = 0;         // Not yet sent. The worker sets it, before the first piece.

  bool reading_ = false;  // While true, the worker owns the following fields.
  std::unique_ptr<BackupStream> source_;
  bool prepared_ = false;
  std::chrono::steady_clock::time_point began_;
  std::optional<absl::StatusOr<Piece>> next_;
};

}  // namespace

void AddSnapshotStream(MethodTable& methods) {
  using enum AccessLevel;
  using enum Needs;
  methods.Add({.path = "/etcdserverpb.Maintenance/Snapshot",
               .access = kBackup,
               .needs = kData,
               .json = {"maintenance/snapshot"},
               .type = RpcType::kServerStream,
               .audited = true,
               .keys = [](std::string_view /*request*/, KeyFinder& keys) { keys.AddPrefix("read", ""); },
               .urgent = true,
               .allowed_on_learner = true,
               .allowed_at_start = true,
               .on_drain = OnDrain::kFinishes,
               .stream = MakeStream<SnapshotStream>});
}

}  // namespace cairn::kv::api
