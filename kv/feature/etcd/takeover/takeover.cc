#include "kv/feature/etcd/takeover/takeover.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "kv/feature/diagnosis/checks/reports.h"
#include "kv/feature/etcd/takeover/change_feed.h"
#include "kv/feature/etcd/takeover/cutover.h"
#include "kv/feature/etcd/takeover/fence.h"
#include "kv/feature/etcd/takeover/forwarded_calls.h"
#include "kv/feature/etcd/takeover/forwarder.h"
#include "kv/feature/etcd/takeover/lease_mirror.h"
#include "kv/feature/etcd/takeover/member_phase.h"
#include "kv/feature/etcd/takeover/source_snapshot.h"
#include "kv/model/errors.h"
#include "kv/model/monotonic_time.h"
#include "kv/model/text.h"
#include "kv/telemetry/log/log.h"
#include "raft/thread/job.h"

namespace cairn::kv::etcd::takeover {
namespace {

class EtcdTakeover final : public Takeover {
 public:
  EtcdTakeover(std::unique_ptr<SourceConnection> connection, raft::Group& group, KvDatabase& database,
               RevisionFeed& hub, Scratch scratch)
      : connection_(std::move(connection)), local_(group, database, hub), scratch_(std::move(scratch)) {}
  ~EtcdTakeover() override { Stop(); }

  RevisionFeed& feed() override { return local_; }
  raft::Group& group() override { return group_; }
  ForwardedCalls& calls() override { return calls_; }

  void Start() override {
    using enum MemberPhase;
    using enum Pace;
    using State = const FollowState&;
    Repeat({kEmpty, kFenced}, kPrompt, OnLeader([this](State) { return CopyKeys(); }));
    Repeat({kVerifying, kFinishing}, kPrompt, OnLeader([this](State) { return cutover_.Run(); }));
    Repeat({kFollowing, kVerifying}, kPolling, OnLeader([this](State) { return auth_.Sync(); }));
    Repeat({kFollowing, kFollowing}, kPolling,
           OnLeader([this](State state) { return MirrorPasswords(state); }));
    Repeat({kFollowing, kFollowing}, kPolling,
           OnLeader([this](State state) { return MirrorLeasesAndCompaction(state); }));
    // These jobs run on every member, since the leader may be the one that cannot reach etcd.
    Repeat({kEmpty, kFenced}, kEverySecond, [this](State) { return Probe(); });
    Repeat({kFenced, kFenced}, kEverySecond,
           [this](State state) { return fence_timeout_.Step(state, Trouble()); });
    // The request that raises a fence may arrive after its cut-over was cancelled.
    Repeat({kEmpty, kVerifying}, kPolling,
           [this](State state) { return RemoveCancelledFences(source_, state); });
  }

  void Stop() override {
    local_.Stop();
    source_.Stop();
    forwarder_.Stop();
    jobs_.clear();
  }

  [[nodiscard]] absl::Status CheckUsable() const override { return local_.CheckNoOwnData(); }

  [[nodiscard]] std::int64_t lag_revisions() const override {
    return std::max<std::int64_t>(0, source_.highest_seen().value() - local_.revision().value());
  }

  [[nodiscard]] std::optional<bool> reaches_etcd() const override {
    if (HasTakenOver(local_.state().phase)) return std::nullopt;
    const absl::MutexLock lock(&mu_);
    if (is_cut_off_) return false;
    return passed_probes_ == kProbesUntilReached ? std::optional(true) : std::nullopt;
  }

  void Describe(cairn::v1::MemberDetails& details) const override {
    const FollowState state = local_.state();
    if (HasTakenOver(state.phase)) return;
    cairn::v1::MemberDetails::Takeover& takeover = *details.mutable_takeover();
    takeover.set_loading(state.phase <= FollowPhase::kLoading);
    takeover.set_overdue_fence_seconds(fence_timeout_.Overdue(state).count());
    diagnosis::SetUnforwarded(local_.origins().Unforwarded(Clock::now()), takeover);
    const absl::MutexLock lock(&mu_);
    takeover.set_stalled(state.diverged || (Clock::now() < trouble_until_ &&
                                            trouble_until_ - trouble_since_ > 2 * kTroubleLifetime));
    takeover.set_source_error(source_error_);
  }

 private:
  enum class Pace : std::uint8_t { kPrompt, kEverySecond, kPolling };
  struct Phases {
    MemberPhase first;
    MemberPhase last;
  };
  using Clock = std::chrono::steady_clock;
  using Work = std::function<absl::Status(const FollowState&)>;

  // Longer than a call to etcd and the pause before its retry, so that a lasting error is always visible.
  static constexpr std::chrono::seconds kTroubleLifetime{8};
  static constexpr int kProbesUntilCutOff = 2;   // One also fails when a member of etcd restarts.
  static constexpr int kProbesUntilReached = 4;  // After an outage of etcd, the leader reconnects meanwhile.

  Work OnLeader(Work work) {
    return [this, work = std::move(work)](const FollowState& state) {
      // Any member begins, since a leader without --follow-etcd would serve an empty store.
      const bool begins = state.phase == FollowPhase::kNone && local_.group().has_leader();
      return begins || local_.CheckLeads().ok() ? work(state) : absl::OkStatus();
    };
  }

  // The job gets the state by which it is within its phases. Its commands apply only to that state.
  void Repeat(Phases phases, Pace pace, Work work) {
    ++running_jobs_;
    jobs_.emplace_back(
        [this, phases, pace, work = std::move(work)](const std::stop_token& /*stop*/) -> Job::Pause {
          if (local_.stopped()) return std::nullopt;
          const FollowState state = local_.state();
          if (state.phase == FollowPhase::kComplete) return EndJob();
          const MonotonicTime began = MonotonicNow();
          const MemberPhase phase = MemberPhaseOf(state.phase, /*has_flag=*/true, local_.revision(),
                                                  local_.database().auth()->revision);
          const absl::Status status =
              phases.first <= phase && phase <= phases.last ? work(state) : absl::OkStatus();
          const bool failed = !status.ok() && status != errors::FollowConflict() && !local_.stopped();
          if (failed) Report(status, phase);
          return absl::ToChronoNanoseconds(
              PauseAfter(pace, failed ? status : absl::OkStatus(), MonotonicNow() - began));
        });
  }

  // The last one releases what the takeover no longer needs.
  Job::Pause EndJob() {
    if (--running_jobs_ > 0 || local_.stopped()) return std::nullopt;
    forwarder_.EndThreads();
    connection_->Disconnect();
    return std::nullopt;
  }

  static absl::Duration PauseAfter(Pace pace, const absl::Status& status, absl::Duration took) {
    if (pace == Pace::kEverySecond) return absl::Seconds(1);
    // Polling keeps etcd busy for a small share of the time, however many leases and users it has.
    if (pace == Pace::kPolling)
      return status.ok() ? std::clamp(4 * took, absl::Seconds(1), absl::Minutes(1)) : absl::Seconds(1);
    if (status.ok()) return absl::Milliseconds(10);
    const bool transient = raft::RaftErrorOf(status) || absl::IsUnavailable(status) ||
                           absl::IsDeadlineExceeded(status) || absl::IsUnknown(status) ||
                           absl::IsCancelled(status);
    return transient ? absl::Milliseconds(50) : absl::Seconds(2);
  }

  absl::Status CopyKeys() {
    absl::Status status = changes_.Run();
    const absl::MutexLock lock(&mu_);
    if (!status.ok() && failed_probes_ >= kProbesUntilCutOff) is_cut_off_ = true;
    return status;
  }

  // Also keeps the connection open and finds a dead one: etcd rejects pings while no call is in flight.
  absl::Status Probe() {
    CAIRN_RETURN_IF_ERROR(connection_->ReloadTls());
    absl::StatusOr<pb::ResponseHeader> header = source_.Header();
    // Not earlier, so that the file can be changed before etcd's password is.
    if (IsError(header.status(), client::ServerError::kLoginFailed) && connection_->ReloadPassword())
      header = source_.Header();
    if (header.ok()) {
      local_.origins().Start(Revision{header->revision()});
      renewals_.OnTerm(header->raft_term());
    }
    absl::Status status = header.status();
    const absl::MutexLock lock(&mu_);
    source_error_ = status.ok() ? "" : EscapeInvalidUtf8(DescribeError(status));
    failed_probes_ = status.ok() ? 0 : failed_probes_ + 1;
    passed_probes_ = status.ok() ? std::min(passed_probes_ + 1, kProbesUntilReached) : 0;
    is_cut_off_ = is_cut_off_ && !status.ok();
    return status;
  }

  // Ends the tokens of a user whose password was changed at etcd.
  absl::Status MirrorPasswords(const FollowState& state) {
    if (!auth_.passwords_may_be_stale()) return absl::OkStatus();
    const Progress progress = LoggedProgress([&] { return local_.CheckLeads(state.version); });
    CAIRN_ASSIGN_OR_RETURN(Snapshot snapshot, DownloadSnapshot(source_, scratch_, progress));
    return auth_.CopyPasswords(snapshot, state.version).status();
  }

  absl::Status MirrorLeasesAndCompaction(const FollowState& state) {
    CAIRN_RETURN_IF_ERROR(MirrorLeases(local_, source_, state.version));
    return MirrorCompaction(local_, source_, local_.revision());
  }

  void Report(const absl::Status& status, MemberPhase phase) {
    const std::string cause = EscapeInvalidUtf8(DescribeError(status));
    warning_.Log(cause);
    // These errors may name keys, and any client can read the status until etcd's users are copied.
    const bool withheld = phase == MemberPhase::kEmpty && source_.has_credentials() &&
                          (absl::IsFailedPrecondition(status) || absl::IsDataLoss(status));
    const absl::MutexLock lock(&mu_);
    trouble_ = withheld ? "etcd's data cannot be loaded: see this member's log" : cause;
    if (Clock::now() >= trouble_until_) trouble_since_ = Clock::now();
    trouble_until_ = Clock::now() + kTroubleLifetime;
  }

  std::string Trouble() const {
    const absl::MutexLock lock(&mu_);
    return Clock::now() < trouble_until_ ? trouble_ : "";
  }

  const std::unique_ptr<SourceConnection> connection_;
  LocalGroup local_;
  Source source_{*connection_, [this] { return local_.state().source_cluster_id; }};
  const Scratch scratch_;
  AuthMirror auth_{local_, source_};
  ChangeFeed changes_{local_, source_, auth_, scratch_};
  RenewalCheck renewals_{local_, source_};
  Cutover cutover_{local_, source_, auth_, renewals_, scratch_};
  FenceTimeout fence_timeout_{local_, source_};
  Forwarder forwarder_{local_, source_, auth_};
  ForwardingGroup group_{forwarder_};
  ForwardedCalls calls_{forwarder_, [this] { return Trouble(); }};
  LimitedWarning warning_{"cannot follow etcd at present"};
  std::vector<Job> jobs_;
  std::atomic<int> running_jobs_ = 0;

  mutable absl::Mutex mu_;
  std::string source_error_ ABSL_GUARDED_BY(mu_);
  int failed_probes_ ABSL_GUARDED_BY(mu_) = 0;  // In a row.
  int passed_probes_ ABSL_GUARDED_BY(mu_) = 0;
  bool is_cut_off_ ABSL_GUARDED_BY(mu_) = false;
  std::string trouble_ ABSL_GUARDED_BY(mu_);
  Clock::time_point trouble_since_ ABSL_GUARDED_BY(mu_);
  Clock::time_point trouble_until_ ABSL_GUARDED_BY(mu_);
};

}  // namespace

absl::StatusOr<std::unique_ptr<Takeover>> Takeover::Create(const Settings& settings,
                                                           std::shared_ptr<tls::CredentialsSource> tls,
                                                           raft::Group& group, KvDatabase& database,
                                                           RevisionFeed& hub, const Scratch& scratch) {
  auto connection = SourceConnection::Open(*settings.follow, std::move(tls));
  if (!connection.ok()) return Annotate(connection.status(), "--follow-etcd");
  auto takeover = std::make_unique<EtcdTakeover>(*std::move(connection), group, database, hub, scratch);
  CAIRN_RETURN_IF_ERROR(takeover->CheckUsable());
  return takeover;
}

void AddMigrationMetrics(FollowPhase phase, const Takeover* takeover, api::MetricFamilies& out) {
  out.Gauge("cairn_migration_phase",
            "Takeover from etcd: 0 none, 1 loading, 2 following, 3 verifying, 4 fencing, 5 unfencing, 6 "
            "finishing, 7 complete.",
            static_cast<double>(phase));
  out.Gauge("cairn_migration_lag_revisions",
            "Revisions of the followed etcd that this member has seen but not applied.",
            takeover != nullptr ? static_cast<double>(takeover->lag_revisions()) : 0);
  cairn::v1::MemberDetails details;
  if (takeover != nullptr) takeover->Describe(details);
  const cairn::v1::MemberDetails::Takeover& state = details.takeover();
  out.Gauge("cairn_migration_failing",
            "1 while this member cannot read or copy the followed etcd, or a fence outlasts its timeout.",
            state.stalled() || !state.source_error().empty() || state.overdue_fence_seconds() > 0 ? 1 : 0);
}

}  // namespace cairn::kv::etcd::takeover
