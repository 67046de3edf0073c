#include "kv/follow/takeover.h"

#include <pthread.h>

#include <algorithm>
#include <thread>
#include <utility>
#include <vector>

#include "kv/follow/change_feed.h"
#include "kv/follow/cutover.h"
#include "kv/follow/fence.h"
#include "kv/follow/forwarded_calls.h"
#include "kv/follow/forwarding_group.h"
#include "kv/follow/lease_mirror.h"
#include "kv/follow/source_snapshot.h"
#include "kv/model/errors.h"
#include "kv/model/text.h"

namespace cairn::kv::follow {
namespace {

class EtcdTakeover final : public Takeover {
 public:
  EtcdTakeover(std::unique_ptr<Source> source, raft::Group& group, KvDatabase& database, RevisionFeed& hub,
               Scratch scratch)
      : source_(std::move(source)), local_(group, database, hub), scratch_(std::move(scratch)) {}
  ~EtcdTakeover() override { Stop(); }

  RevisionFeed& feed() override { return local_; }
  raft::Group& group() override { return group_; }
  api::Upstream& upstream() override { return calls_; }

  void Start() override {
    RepeatOnLeader("cairn-follow", Pace::kPrompt, [this] { return changes_.Run(); });
    RepeatOnLeader("cairn-cutover", Pace::kPrompt, [this] { return cutover_.Run(); });
    RepeatOnLeader("cairn-mirror", Pace::kPolling, [this] { return MirrorUsers(); });
    RepeatOnLeader("cairn-mirror", Pace::kPolling, [this] { return MirrorPasswords(); });
    RepeatOnLeader("cairn-mirror", Pace::kPolling, [this] { return MirrorLeasesAndCompaction(); });
  }

  void Stop() override {
    local_.Stop();
    source_->Stop();
    forwarder_.Stop();
    for (std::thread& thread : std::exchange(threads_, {})) thread.join();
  }

  [[nodiscard]] absl::Status CheckUsable() const override { return local_.CheckNoOwnData(); }

  [[nodiscard]] std::int64_t lag_revisions() const override {
    return std::max<std::int64_t>(0, source_->highest_seen().value() - local_.revision().value());
  }

 private:
  enum class Pace : std::uint8_t { kPrompt, kPolling };

  void RepeatOnLeader(const char* name, Pace pace, std::function<absl::Status()> task) {
    threads_.emplace_back([this, pace, task = std::move(task)] {
      absl::Duration pause;
      while (local_.Sleep(pause) && local_.phase() != FollowPhase::kComplete) {
        const absl::Time began = absl::Now();
        // Any member begins, since a leader without --follow-etcd would serve an empty store.
        const bool begins = local_.phase() == FollowPhase::kNone && local_.group().has_leader();
        const absl::Status status = begins || local_.CheckLeads().ok() ? task() : absl::OkStatus();
        const bool failed = !status.ok() && status != errors::FollowConflict() && !local_.stopped();
        if (failed) Report(status);
        pause = PauseAfter(pace, failed ? status : absl::OkStatus(), absl::Now() - began);
      }
    });
    pthread_setname_np(threads_.back().native_handle(), name);
  }

  static absl::Duration PauseAfter(Pace pace, const absl::Status& status, absl::Duration took) {
    // Polling keeps etcd busy for a small share of the time, however many leases and users it has.
    if (pace == Pace::kPolling)
      return status.ok() ? std::clamp(4 * took, absl::Seconds(1), absl::Minutes(1)) : absl::Seconds(1);
    if (status.ok()) return absl::Milliseconds(10);
    const bool transient = raft::RaftErrorOf(status) || absl::IsUnavailable(status) ||
                           absl::IsDeadlineExceeded(status) || absl::IsUnknown(status) ||
                           absl::IsCancelled(status);
    return transient ? absl::Milliseconds(50) : absl::Seconds(2);
  }

  absl::Status MirrorUsers() {
    const FollowState state = local_.state();
    if (state.phase == FollowPhase::kNone || state.phase > FollowPhase::kVerifying) return absl::OkStatus();
    // The request that raises a fence may arrive after its cut-over was cancelled.
    absl::Status status = RemoveCancelledFences(*source_, state);
    if (state.phase != FollowPhase::kLoading) status.Update(auth_.Sync());
    return status;
  }

  // Ends the tokens of a user whose password was changed at etcd.
  absl::Status MirrorPasswords() {
    const FollowState state = local_.state();
    if (state.phase != FollowPhase::kFollowing || !auth_.passwords_may_be_stale()) return absl::OkStatus();
    const Progress progress = LoggedProgress([&] { return local_.CheckLeads(state.version); });
    CAIRN_ASSIGN_OR_RETURN(etcd::Snapshot snapshot, DownloadSnapshot(*source_, scratch_, progress));
    return auth_.CopyPasswords(snapshot, state.version).status();
  }

  absl::Status MirrorLeasesAndCompaction() {
    const FollowState state = local_.state();
    if (state.phase != FollowPhase::kFollowing) return absl::OkStatus();
    CAIRN_RETURN_IF_ERROR(MirrorLeases(local_, *source_, state.version));
    return MirrorCompaction(local_, *source_, local_.revision());
  }

  void Report(const absl::Status& status) {
    const std::string cause = EscapeInvalidUtf8(DescribeError(status));
    warning_.Log(cause);
    const absl::MutexLock lock(&mu_);
    trouble_ = cause;
    trouble_until_ = absl::Now() + absl::Seconds(3);
  }

  std::string RecentTrouble() {
    const absl::MutexLock lock(&mu_);
    return absl::Now() < trouble_until_ ? trouble_ : "";
  }

  const std::unique_ptr<Source> source_;
  LocalCluster local_;
  const Scratch scratch_;
  AuthMirror auth_{local_, *source_};
  ChangeFeed changes_{local_, *source_, auth_, scratch_};
  Cutover cutover_{local_, *source_, auth_, scratch_};
  Forwarder forwarder_{local_, *source_, auth_};
  ForwardingGroup group_{forwarder_};
  ForwardedCalls calls_{forwarder_, [this] { return RecentTrouble(); }};
  node::LimitedWarning warning_{"cannot follow etcd at present"};
  std::vector<std::thread> threads_;

  absl::Mutex mu_;
  std::string trouble_ ABSL_GUARDED_BY(mu_);
  absl::Time trouble_until_ ABSL_GUARDED_BY(mu_);
};

}  // namespace

absl::StatusOr<std::unique_ptr<Takeover>> Takeover::Create(const node::FollowSettings& settings,
                                                           raft::Group& group, KvDatabase& database,
                                                           RevisionFeed& hub, const Scratch& scratch) {
  auto source = Source::Open(settings, [&database] { return database.follow().source_cluster_id; });
  if (!source.ok()) return Annotate(source.status(), "--follow-etcd");
  auto takeover = std::make_unique<EtcdTakeover>(*std::move(source), group, database, hub, scratch);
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
}

}  // namespace cairn::kv::follow
