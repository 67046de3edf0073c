#include "cmd/cairnd/run_member.h"

#include <absl/synchronization/mutex.h>
#include <fmt/format.h>
#include <systemd/sd-daemon.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdlib>
#include <thread>
#include <utility>

#include "cmd/cairnd/heap.h"
#include "cmd/cairnd/lost_storage.h"
#include "cmd/cairnd/test_clock.h"
#include "kv/assembly/await_admission.h"
#include "kv/assembly/features.h"
#include "kv/assembly/node_conversion.h"
#include "kv/datadir/data_directory.h"
#include "kv/datadir/former_member.h"
#include "kv/datadir/member_folder.h"
#include "kv/datadir/storage_guard.h"
#include "kv/membership/force_new_cluster.h"
#include "kv/membership/membership_monitor.h"
#include "kv/node/node.h"
#include "kv/telemetry/log/log.h"
#include "raft/base/errno_text.h"
#include "raft/base/status.h"
#include "raft/log/full_disk.h"
#include "raft/thread/thread.h"

namespace cairn::kv::node {
namespace {

constexpr std::chrono::milliseconds kStep{100};
constexpr std::chrono::milliseconds kStopTimeout{8000};  // Docker kills after 10 s.
constexpr std::chrono::seconds kSettleTime{1};           // For the mount of a second volume.

// Does nothing without NOTIFY_SOCKET.
void NotifySystemd(const char* state) {
  const int result = sd_notify(0, state);
  if (result < 0) LogWarning("cannot notify systemd", {{"state", state}, {"cause", ErrnoText(-result)}});
}

void OnHangup(const LogSettings& settings) {
  const absl::Status reopened = ReopenLog(settings);
  if (reopened.ok()) return LogInfo("SIGHUP: reopened the log outputs; settings are read only at start");
  LogWarning("SIGHUP: cannot reopen the log outputs", {{"cause", std::string(MessageOf(reopened))}});
}

int FailToStart(const absl::Status& status) {
  LogError("cannot start", {{"reason", std::string(MessageOf(status))}});
  return IsRemovalError(status) ? kExitRemoved : kExitFailed;
}

void ReportWaitForSpace(const std::string& call) {
  static auto* const warning =
      new LimitedWarning("a write waits for disk space, and continues once there is some");
  warning->Log(call);
  NotifySystemd("EXTEND_TIMEOUT_USEC=90000000");
}

// Keeps systemd's start timeout from expiring for as long as it exists.
class StartTimeoutExtension {
 public:
  explicit StartTimeoutExtension(const std::string& activity)
      : state_("EXTEND_TIMEOUT_USEC=90000000\nSTATUS=" + activity) {}

  ~StartTimeoutExtension() {
    thread_.Stop();
    NotifySystemd("STATUS=");
  }

 private:
  void Run(const std::stop_token& stop) {
    for (; !stop.stop_requested(); SleepUnlessStopped(stop, std::chrono::seconds(5)))
      NotifySystemd(state_.c_str());
  }

  const std::string state_;
  Thread thread_{Thread::kInheritedName, [this](const std::stop_token& stop) { Run(stop); }};
};

class MemberRunner {
 public:
  MemberRunner(Settings settings, StopSignal& stop) : settings_(std::move(settings)), stop_(stop) {}

  absl::Status PrepareDirectory() {
    const files::ScopedNeed need(files::Need::kVital);
    settings_.log_directory = given_log_directory_;
    CAIRN_RETURN_IF_ERROR(FormerMember::Resume(settings_.data_directory));
    IgnoreRepeatedForce(settings_);
    std::optional<StartTimeoutExtension> extension;
    return assembly::ConvertEtcdDirectory(
        settings_, resources_, [&extension] { extension.emplace("Converting etcd's data directory"); });
  }

  // Starts the member and runs it until it stops. Returns the exit code, or nullopt to restart it.
  std::optional<int> RunOnce();

  // Does not return if the member's data has gone while no StorageGuard existed.
  void CheckDataRemains();

 private:
  void RecordCluster();
  [[nodiscard]] bool has_had_data() const { return cluster_ != 0; }
  [[noreturn]] void AbandonStorage();
  absl::StatusOr<std::optional<AdmittedMember>> Admit();
  std::optional<int> RejoinOrFail(const assembly::RejoinCause& cause);
  std::optional<int> LookAgain(const absl::Status& change);
  absl::Status Serve(Node& node);
  void UpdateMemberFolder();
  void OnFatal(const absl::Status& status);
  absl::Status TakeFatal();
  int Shutdown(Node& node, const absl::Status& reason);
  std::optional<int> Repair(const Damage& damage, repair::IfRepairFails if_fails);

  Settings settings_;
  const std::string given_log_directory_ = settings_.log_directory;
  StopSignal& stop_;
  const MemberFolder member_folder_{settings_.data_directory};
  std::chrono::steady_clock::time_point folder_retry_at_;
  std::chrono::milliseconds folder_backoff_ = kStep;
  const Resources resources_ = DetectResources(settings_);
  const std::shared_ptr<const raft::NodeClock> clock_ = ClockFromEnvironment();
  RepairHistory repairs_ = ReadRepairHistory(settings_.data_directory);
  std::optional<std::uint64_t> repairs_at_last_failure_;
  std::optional<Damage> repairable_;
  assembly::RejoinCause rejoin_cause_;
  bool awaits_first_run_ = false;           // It has joined, and not started since.
  std::atomic<std::uint64_t> cluster_ = 0;  // Of the last data that this process has had.
  std::atomic<bool> is_stopping_ = false;
  absl::Mutex mu_;
  absl::Status fatal_ ABSL_GUARDED_BY(mu_);
};

void MemberRunner::RecordCluster() {
  const auto owner = LockedDirectory::OwnerOf(settings_.data_directory);
  if (owner.ok() && *owner && (*owner)->complete) cluster_ = (*owner)->identity.cluster.value();
}

void MemberRunner::AbandonStorage() {
  // After a signal, whoever sent it waits for the exit.
  if (stop_.Reset()) {
    const absl::Status failed = ExecAfterLoss(
        {.data_directory = settings_.data_directory, .cluster = raft::ClusterId{cluster_.load()}});
    LogError("cannot wait for the member's data", {{"reason", std::string(MessageOf(failed))}});
  }
  FlushLog();
  std::_Exit(kExitFailed);
}

void MemberRunner::CheckDataRemains() {
  // A member that has just joined has set its data aside itself.
  if (has_had_data() && !awaits_first_run_ && !DataDirectory::HoldsMember(settings_.data_directory))
    AbandonStorage();
}

absl::StatusOr<std::optional<AdmittedMember>> MemberRunner::Admit() {
  if (!settings_.self_managed) return std::nullopt;
  const files::ScopedNeed need(files::Need::kVital);
  const StartTimeoutExtension extension("Waiting to join the cluster");
  CAIRN_ASSIGN_OR_RETURN(std::optional<AdmittedMember> admission,
                         assembly::AwaitAdmission(settings_, resources_, std::exchange(rejoin_cause_, {})));
  if (admission) {
    cluster_ = admission->bootstrap.cluster.value();
    settings_.force_new_cluster = false;
    settings_.grow_to = 0;  // It must not undo a later shrink.
    repairs_ = {};
    awaits_first_run_ = true;
  }
  return admission;
}

// If even a new directory does not start, further IDs would not help.
std::optional<int> MemberRunner::RejoinOrFail(const assembly::RejoinCause& cause) {
  if (!assembly::CanRejoinAfter(cause.status, settings_) || settings_.force_new_cluster || awaits_first_run_)
    return FailToStart(cause.status);
  rejoin_cause_ = cause;
  return std::nullopt;
}

// The member has served nothing from the previous directories.
std::optional<int> MemberRunner::LookAgain(const absl::Status& change) {
  LogWarning("the directories have changed, so this member looks at them again",
             {{"evidence", std::string(MessageOf(change))}});
  std::this_thread::sleep_for(kSettleTime);
  repairs_ = ReadRepairHistory(settings_.data_directory);
  const absl::Status prepared = PrepareDirectory();
  return prepared.ok() ? std::nullopt : std::optional(FailToStart(prepared));
}

std::optional<int> MemberRunner::RunOnce() {
  // A process that has had data founds no cluster, whatever has happened to its directories since.
  if (has_had_data() && !DataDirectory::HoldsMember(settings_.data_directory)) {
    if (!settings_.self_managed) AbandonStorage();
    settings_.joins = true;
  }
  RecordCluster();
  if (const absl::Status own = CheckNotACopy(settings_.data_directory);
      !own.ok() && !settings_.force_new_cluster && rejoin_cause_.status.ok())
    return FailToStart(own);
  const absl::StatusOr<std::optional<AdmittedMember>> admission = Admit();
  if (IsStorageReplaced(admission.status())) return LookAgain(admission.status());
  if (!admission.ok()) return FailToStart(admission.status());
  repairable_.reset();
  absl::StatusOr<std::unique_ptr<Node>> node =
      Node::Start(settings_, resources_, clock_, assembly::MakeFeatures(repairs_, repairable_), *admission,
                  [this](const absl::Status& status) { OnFatal(status); });
  if (!node.ok()) {
    const std::optional<Damage> damage = DamageOf(node.status());
    if (!damage) return RejoinOrFail({.status = node.status()});
    if (settings_.self_repair && !settings_.force_new_cluster)
      return Repair(*damage, repair::IfRepairFails::kRetry);
    return FailToStart(absl::DataLossError(fmt::format("{}; {}", damage->cause, kDamageAdvice)));
  }
  settings_.force_new_cluster = false;  // Repeating it would drop the members added since.
  awaits_first_run_ = false;
  RecordCluster();
  const absl::Status ended = Serve(**node);
  if (ended.ok()) UpdateMemberFolder();
  const std::optional<Damage> damage = ended.ok() ? repairable_ : DamageOf(ended);
  const bool rejoins = !damage && assembly::CanRejoinAfter(ended, settings_);
  if (!rejoins && (!damage || !settings_.self_repair)) return Shutdown(**node, ended);

  (*node)
      ->Stop(ended.ok() || rejoins ? kStopTimeout : std::chrono::milliseconds(0))
      .IgnoreError();  // A damaged store may not flush.
  node->reset();
  TakeFatal().IgnoreError();
  if (!stop_.Reset()) return kExitOk;
  if (rejoins) return RejoinOrFail({.status = ended, .was_running = true});
  // Quarantine turns off compactions, which may avoid the failure. A second one shows that it does not.
  const bool failed_again =
      !ended.ok() && std::exchange(repairs_at_last_failure_, repairs_.completed) == repairs_.completed;
  return Repair(*damage, failed_again ? repair::IfRepairFails::kRetry : repair::IfRepairFails::kQuarantine);
}

absl::Status MemberRunner::Serve(Node& node) {
  // Up to here nothing was served, so a signal ended the process immediately, even during a long recovery.
  stop_.CatchNext();
  UpdateMemberFolder();
  ReleaseFreeHeap();
  const std::chrono::milliseconds step_time = std::min(kStep, settings_.election_timeout / 4);
  bool ready = false;
  // The first step comes at once: it publishes the name and URLs that the first clients look for.
  for (std::chrono::milliseconds wait{0}; !stop_.Wait(wait) && !repairable_; wait = step_time) {
    TrimHeap(resources_.memory_bytes);
    // After a crash, a start script would take the directory for empty.
    if (settings_.as_etcd && member_folder_.WasDeletedAfterSwap() &&
        std::chrono::steady_clock::now() >= folder_retry_at_)
      UpdateMemberFolder();
    if (stop_.TakeHangup()) OnHangup(settings_.log);
    if (absl::Status step = node.Step(clock_->Now()); !step.ok()) {
      if (assembly::CanRejoinAfter(step, settings_)) return step;
      LogError(
          IsRemovalError(step) ? "this member was removed from the cluster" : "this member cannot continue",
          {{"reason", std::string(MessageOf(step))}});
      return step;
    }
    if (!ready && node.IsReady()) {
      ready = true;
      settings_.grow_to = 0;
      NotifySystemd("READY=1");
    }
  }
  return MarkDamage(TakeFatal(), /*in_store=*/true);
}

// Not fatal: a member must also start on a full disk.
void MemberRunner::UpdateMemberFolder() {
  if (settings_.as_etcd && member_folder_.WasEmptiedAfterSwap())
    LogWarning(
        "'member' was deleted, which keeps cairn's data; to reset this member, empty all of --data-dir");
  if (!settings_.as_etcd && !member_folder_.HasRetiredDatabase()) return;
  const absl::Status status = member_folder_.RenewPlaceholder();
  if (status.ok()) return;
  // The cause may pass: the folder can be moved away during the update.
  folder_backoff_ = std::min<std::chrono::milliseconds>(2 * folder_backoff_, std::chrono::minutes(1));
  folder_retry_at_ = std::chrono::steady_clock::now() + folder_backoff_;
  LogWarning("cannot update the folder 'member'", {{"reason", std::string(MessageOf(status))}});
}

void MemberRunner::OnFatal(const absl::Status& status) {
  if (is_stopping_ && absl::IsResourceExhausted(status)) return;  // The stop has ended a wait for space.
  LogError("this member cannot continue", {{"reason", std::string(MessageOf(status))}});
  if (IsStorageReplaced(status)) AbandonStorage();
  const absl::MutexLock lock(&mu_);
  fatal_.Update(status);
  stop_.Raise();
}

absl::Status MemberRunner::TakeFatal() {
  const absl::MutexLock lock(&mu_);
  return std::exchange(fatal_, absl::OkStatus());
}

int MemberRunner::Shutdown(Node& node, const absl::Status& reason) {
  stop_.ExitOnSecond();
  is_stopping_ = true;
  LogInfo("stopping");
  NotifySystemd("STOPPING=1");
  const bool removed = IsRemovalError(reason);
  const absl::Status closed = node.Stop(reason.ok() || removed ? kStopTimeout : std::chrono::milliseconds(0));
  if (!closed.ok()) {
    (absl::IsResourceExhausted(closed) ? LogWarning : LogError)(
        "the store could not be flushed; the missing writes remain in the log",
        {{"reason", std::string(MessageOf(closed))}});
  }
  LogInfo("stopped");
  if (removed) return kExitRemoved;
  return reason.ok() && (closed.ok() || absl::IsResourceExhausted(closed)) && TakeFatal().ok() ? kExitOk
                                                                                               : kExitFailed;
}

std::optional<int> MemberRunner::Repair(const Damage& damage, repair::IfRepairFails if_fails) {
  const files::ScopedNeed need(files::Need::kVital);
  PinnedPaths locks;
  for (const std::string& directory : {settings_.data_directory, settings_.log_directory})
    locks.Add(directory + "/LOCK");
  const StorageGuard guard(std::move(locks), [this](const absl::Status& replaced) { OnFatal(replaced); });
  const absl::Status status = assembly::RepairMember(settings_, resources_, damage, if_fails, repairs_);
  return status.ok() ? std::nullopt : RejoinOrFail({.status = status});
}

}  // namespace

int RunMember(const Settings& settings, StopSignal& stop) {
  files::WaitForSpace(ReportWaitForSpace);
  MemberRunner runner(settings, stop);
  if (const absl::Status prepared = runner.PrepareDirectory(); !prepared.ok()) return FailToStart(prepared);
  std::optional<int> exit_code;
  while (!exit_code) exit_code = runner.RunOnce();
  if (exit_code == kExitFailed) runner.CheckDataRemains();
  return *exit_code;
}

}  // namespace cairn::kv::node
