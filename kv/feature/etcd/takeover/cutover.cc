#include "kv/feature/etcd/takeover/cutover.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "kv/feature/etcd/takeover/auth_mirror.h"
#include "kv/feature/etcd/takeover/fence.h"
#include "kv/feature/etcd/takeover/lease_mirror.h"
#include "kv/feature/etcd/takeover/member_check.h"
#include "kv/feature/etcd/takeover/source_snapshot.h"
#include "kv/model/errors.h"
#include "kv/model/monotonic_time.h"
#include "kv/telemetry/log/log.h"
#include "raft/base/assert.h"

namespace cairn::kv::etcd::takeover {
namespace {

// Writes are held only if a rehearsal of the work under the fence was this fast, or after this many.
constexpr absl::Duration kShortRehearsal = absl::Milliseconds(100);
constexpr int kMaxRehearsals = 5;

// The comparison is given up after failing or waiting for this long. FenceTimeout bounds the later phases.
constexpr std::chrono::seconds kVerifyRetryTime{30};
constexpr int kMinVerifyTries = 3;

// Failures of members and connections are retried instead.
bool CancelsCutover(const absl::Status& status) {
  return !raft::RaftErrorOf(status) && (absl::IsFailedPrecondition(status) || absl::IsDataLoss(status) ||
                                        absl::IsPermissionDenied(status) || absl::IsInvalidArgument(status) ||
                                        absl::IsResourceExhausted(status) || absl::IsUnimplemented(status));
}

void LogStep(std::string_view message, const char* step, const FollowState& state) {
  LogInfo(message, {{"step", step}, {"attempt", fmt::to_string(state.attempt)}});
}

}  // namespace

absl::Status Cutover::Run() {
  while (true) {
    const FollowState state = local_.state();
    if (state.phase <= FollowPhase::kFollowing || state.phase == FollowPhase::kComplete)
      return absl::OkStatus();
    CAIRN_RETURN_IF_ERROR(local_.Barrier());  // A restarted member may not have replayed its log yet.
    CAIRN_RETURN_IF_ERROR(local_.CheckLeads(state.version));
    absl::Status status = RunPhase(state);
    const bool retried =
        state.phase == FollowPhase::kVerifying && !status.ok() && status != errors::FollowConflict();
    if ((state.phase <= FollowPhase::kFencing && CancelsCutover(status)) ||
        (retried && HasFailedTooLong(state)))
      status = CancelCutover(local_, state, DescribeError(status));
    CAIRN_RETURN_IF_ERROR(status);
  }
}

bool Cutover::HasFailedTooLong(const FollowState& state) {
  const auto now = std::chrono::steady_clock::now();
  if (std::exchange(failing_version_, state.version) != state.version) {
    failures_ = 0;
    failing_since_ = now;
  }
  return ++failures_ >= kMinVerifyTries && now - failing_since_ >= kVerifyRetryTime;
}

absl::Status Cutover::RunPhase(const FollowState& state) {
  if (state.phase == FollowPhase::kVerifying) return Verify(state);
  if (state.phase == FollowPhase::kFencing) return Fence(state);
  if (state.phase == FollowPhase::kFinishing) return Finish(state);
  CAIRN_ASSERT(state.phase == FollowPhase::kUnfencing, "phase {}", static_cast<int>(state.phase));
  LogStep("removing the fence from etcd", "unfence", state);
  CAIRN_RETURN_IF_ERROR(RemoveCancelledFences(source_, state));
  return local_.Enter(FollowPhase::kFollowing, state);
}

// Does all work that grows with the store, while both clusters still serve.
absl::Status Cutover::Verify(FollowState state) {
  LogStep("comparing this cluster with a snapshot of etcd", "verify", state);
  CAIRN_RETURN_IF_ERROR(
      CheckSourceMembers(source_, CheckBefore::kCutover, [&] { return local_.CheckLeads(state.version); }));
  CAIRN_RETURN_IF_ERROR(auth_.SyncFully());
  const std::uint64_t auth_revision = auth_.source_revision();
  if (auth_revision == 0 && local_.database().auth()->enabled)
    LogWarning("a password that is changed at etcd 3.4 from now on is not carried over");
  CAIRN_ASSIGN_OR_RETURN(const auth::State users, CompareWithSnapshot(state));
  state.auth_fingerprint = FingerprintOf(users, auth_revision);
  CAIRN_RETURN_IF_ERROR(renewals_.Run(state.version));
  CAIRN_RETURN_IF_ERROR(CopyLeaseTimes(local_, source_, state.version));  // An ID may have been reused.
  CAIRN_RETURN_IF_ERROR(CheckAuthUnchanged(state));
  for (int rehearsal = 0; rehearsal < kMaxRehearsals; ++rehearsal) {
    const MonotonicTime began = MonotonicNow();
    CAIRN_ASSIGN_OR_RETURN(const Revision current, source_.CurrentRevision());
    CAIRN_RETURN_IF_ERROR(CatchUp(current, state));
    CAIRN_RETURN_IF_ERROR(MirrorLeases(local_, source_, state.version));
    if (MonotonicNow() - began < kShortRehearsal) break;
  }
  CAIRN_RETURN_IF_ERROR(CheckNoOtherAlarm(source_, state));
  CAIRN_RETURN_IF_ERROR(local_.CheckLeads(state.version));
  LogStep("holding writes", "hold", state);
  return local_.Enter(FollowPhase::kFencing, state);
}

absl::StatusOr<auth::State> Cutover::CompareWithSnapshot(const FollowState& state) {
  const Progress progress = LoggedProgress([&] { return local_.CheckLeads(state.version); });
  CAIRN_ASSIGN_OR_RETURN(Snapshot snapshot, DownloadSnapshot(source_, scratch_, progress));
  CAIRN_ASSIGN_OR_RETURN(const SnapshotKeys keys, SnapshotKeys::Read(snapshot));
  CAIRN_RETURN_IF_ERROR(CatchUp(keys.revision(), state));
  CAIRN_RETURN_IF_ERROR(keys.Compare(local_.database().reader(), progress));
  return auth_.CopyPasswords(snapshot, state.version);
}

// Makes cairn the authority. No write may be lost between the two clusters, so etcd's last revision is read
// only after the fence stands, and the fence is checked again after cairn has that revision, the leases and
// the users. Up to the last line, a failure leaves etcd the authority. The phase that it enters is
// replicated, so a later leader cannot undo a takeover that clients have seen.
absl::Status Cutover::Fence(FollowState state) {
  const MonotonicTime began = MonotonicNow();
  LogStep("fencing etcd with a CORRUPT alarm", "fence", state);
  CAIRN_RETURN_IF_ERROR(RaiseFence(source_, state));
  CAIRN_RETURN_IF_ERROR(local_.CheckLeads(state.version));
  LogStep("applying etcd's last revision", "catch-up", state);
  CAIRN_ASSIGN_OR_RETURN(state.final_revision, source_.CurrentRevision());
  CAIRN_RETURN_IF_ERROR(CatchUp(state.final_revision, state));
  CAIRN_RETURN_IF_ERROR(local_.CheckLeads(state.version));
  LogStep("comparing leases and users", "compare", state);
  CAIRN_RETURN_IF_ERROR(MirrorLeases(local_, source_, state.version));
  CAIRN_RETURN_IF_ERROR(CheckAuthUnchanged(state));
  CAIRN_RETURN_IF_ERROR(CheckFenced(source_, state.final_revision));
  CAIRN_RETURN_IF_ERROR(local_.CheckLeads(state.version));
  LogInfo("taking over from etcd",
          {{"step", "serve"},
           {"revision", fmt::to_string(state.final_revision)},
           {"held_ms", fmt::to_string(absl::ToInt64Milliseconds(MonotonicNow() - began))}});
  return local_.Enter(FollowPhase::kFinishing, state);
}

// If this cluster was down since it took over, an operator may have disarmed etcd's alarm.
std::string Cutover::RestoreFence(const FollowState& state) {
  if (!source_.Header().ok()) return "";  // Stopped already, or replaced by another cluster.
  if (!absl::IsFailedPrecondition(CheckFenced(source_, state.final_revision))) return "";
  LogWarning("etcd's alarm was disarmed after cairn took over; fencing it again");
  RaiseFence(source_, state).IgnoreError();  // Checked below.
  const absl::StatusOr<Revision> last = source_.CurrentRevision();
  if (!last.ok() || !CheckFenced(source_, *last).ok())
    return "etcd could not be fenced again, and may accept writes: stop it";
  if (*last == state.final_revision) return "";
  return fmt::format(
      "etcd's alarm was disarmed after cairn took over, and cairn lacks etcd's revisions {} to {}",
      Next(state.final_revision), *last);
}

absl::Status Cutover::Finish(FollowState state) {
  CAIRN_ASSERT(local_.revision() >= state.final_revision, "took over at {}, but has {}", state.final_revision,
               local_.revision());
  state.failure = RestoreFence(state);
  if (!state.failure.empty()) LogError(state.failure);
  LogStep("copying the leases' remaining time", "leases", state);
  if (const absl::Status copied = CopyLeaseTimes(local_, source_, state.version); copied.ok()) {
    MirrorCompaction(local_, source_, state.final_revision).IgnoreError();
  } else {
    CAIRN_RETURN_IF_ERROR(local_.CheckLeads(state.version));
    LogWarning("every lease restarts with its whole TTL", {{"reason", DescribeError(copied)}});
    CAIRN_RETURN_IF_ERROR(RestartLeases(local_, state.version));
  }
  LogStep("the cut-over is complete: stop etcd, and do not disarm its alarm", "complete", state);
  return local_.Enter(FollowPhase::kComplete, state);
}

absl::Status Cutover::CatchUp(Revision revision, const FollowState& state) {
  Revision reached = local_.revision();
  auto progressed = std::chrono::steady_clock::now();
  while (!local_.AwaitRevision(revision, MonotonicNow() + absl::Milliseconds(20)).ok()) {
    CAIRN_RETURN_IF_ERROR(local_.CheckLeads(state.version));
    CAIRN_RETURN_IF_ERROR(local_.CheckWritable());
    const auto now = std::chrono::steady_clock::now();
    if (local_.revision() > reached) {
      reached = local_.revision();
      progressed = now;
    } else if (now - progressed >= kVerifyRetryTime) {
      return absl::FailedPreconditionError(
          fmt::format("cairn stays at revision {}, and etcd is at {}", reached, revision));
    }
  }
  return absl::OkStatus();
}

absl::Status Cutover::CheckAuthUnchanged(const FollowState& state) {
  const absl::Status synced = auth_.SyncFully();  // Under the fence, a change cannot be copied.
  if (synced != errors::FollowConflict()) CAIRN_RETURN_IF_ERROR(synced);
  if (synced.ok() &&
      FingerprintOf(*local_.database().auth(), auth_.source_revision()) == state.auth_fingerprint)
    return absl::OkStatus();
  return absl::FailedPreconditionError("etcd's users or roles changed during the cut-over: start it again");
}

absl::Status CancelCutover(LocalGroup& local, FollowState state, std::string reason) {
  if (state.phase != FollowPhase::kVerifying && state.phase != FollowPhase::kFencing) return absl::OkStatus();
  state.failure = std::move(reason);
  CAIRN_RETURN_IF_ERROR(local.Enter(
      state.phase == FollowPhase::kFencing ? FollowPhase::kUnfencing : FollowPhase::kFollowing, state));
  LogWarning("the cut-over is cancelled, and etcd stays the authority", {{"reason", state.failure}});
  return absl::OkStatus();
}

absl::Status MirrorCompaction(LocalGroup& local, Source& source, Revision up_to) {
  const Revision known = std::max(kFirstRevision, local.database().reader().compacted_revision());
  CAIRN_ASSIGN_OR_RETURN(const Revision compacted, source.CompactRevision(known, up_to));
  return compacted > known ? local.Compact(compacted) : absl::OkStatus();
}

namespace {

constexpr std::chrono::seconds kMaxHold{10};
// The leader acts first, since it knows the cause.
constexpr std::chrono::seconds kFollowerDelay{2};

// Leases, users and roles are compared under the fence. This suffices for an etcd that is 200 ms away.
std::chrono::seconds ComparisonTime(KvDatabase& database) {
  constexpr std::size_t kLeasesPerSecond = 10'000;
  constexpr std::size_t kUsersPerSecond = 40;
  const std::shared_ptr<const auth::State> state = database.auth();
  return std::chrono::seconds(database.leases().leases->size() / kLeasesPerSecond +
                              (state->users.all().size() + state->roles.all().size()) / kUsersPerSecond);
}

bool HoldsWrites(const FollowState& state) {
  return state.phase == FollowPhase::kFencing || state.phase == FollowPhase::kUnfencing;
}

}  // namespace

absl::Status FenceTimeout::Step(const FollowState& state, const std::string& trouble) {
  CAIRN_ASSERT(HoldsWrites(state), "phase {}", static_cast<int>(state.phase));
  {
    const absl::MutexLock lock(&mu_);
    if (std::exchange(attempt_, state.attempt) != state.attempt)
      held_since_ = std::chrono::steady_clock::now();
  }
  const bool leads = local_.CheckLeads().ok();
  const bool may_progress = state.phase == FollowPhase::kFencing && (!leads || trouble.empty());
  std::chrono::seconds limit = kMaxHold;
  if (may_progress) limit += ComparisonTime(local_.database());
  if (Overdue(state) < (leads ? limit : limit + kFollowerDelay)) return absl::OkStatus();
  if (state.phase == FollowPhase::kUnfencing) {
    CAIRN_RETURN_IF_ERROR(RemoveCancelledFences(source_, state));
    return local_.Enter(FollowPhase::kFollowing, state);
  }
  if (!local_.group().has_leader()) {
    return absl::UnavailableError(
        "cairn lost its quorum, without which it can neither take over nor remove etcd's fence");
  }
  return CancelCutover(local_, state,
                       fmt::format("it held writes for {} s without finishing{}{}", limit.count(),
                                   trouble.empty() ? "" : ": ", trouble));
}

std::chrono::seconds FenceTimeout::Overdue(const FollowState& state) const {
  const absl::MutexLock lock(&mu_);
  const auto held = std::chrono::floor<std::chrono::seconds>(std::chrono::steady_clock::now() - held_since_);
  return HoldsWrites(state) && state.attempt == attempt_ && held >= kMaxHold ? held : std::chrono::seconds(0);
}

}  // namespace cairn::kv::etcd::takeover
