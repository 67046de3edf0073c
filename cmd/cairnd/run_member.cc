#include "cmd/cairnd/run_member.h"

#include <absl/synchronization/mutex.h>
#include <fmt/format.h>
#include <systemd/sd-daemon.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <thread>
#include <utility>
#include <variant>

#include "cmd/cairnd/heap.h"
#include "cmd/cairnd/lost_storage.h"
#include "cmd/cairnd/test_clock.h"
#include "kv/assembly/await_admission.h"
#include "kv/assembly/features.h"
#include "kv/assembly/found_from_backup.h"
#include "kv/assembly/phase.h"
#include "kv/assembly/preflight/preflight.h"
#include "kv/datadir/data_directory.h"
#include "kv/datadir/former_member.h"
#include "kv/datadir/member_folder.h"
#include "kv/datadir/storage_guard.h"
#include "kv/feature/etcd/swap/conversion.h"
#include "kv/membership/force_new_cluster.h"
#include "kv/membership/membership_monitor.h"
#include "kv/node/node.h"
#include "kv/node/node_options.h"
#include "kv/node/ports.h"
#include "kv/telemetry/log/log.h"
#include "raft/base/errno_text.h"
#include "raft/base/status.h"
#include "raft/log/full_disk.h"
#include "raft/thread/thread.h"

namespace cairn::kv::node {
namespace {

using assembly::Outcome;
using assembly::Phase;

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

bool ListensInDataDirectory(const Settings& settings) {
  const auto is_in_it = [&](const Url& url) {
    std::error_code error;
    return !url.path.empty() &&
           std::filesystem::equivalent(std::filesystem::absolute(url.path, error).parent_path(),
                                       settings.data_directory, error);
  };
  return std::ranges::any_of(settings.listen_peer_urls, is_in_it) ||
         std::ranges::any_of(settings.listen_client_urls, is_in_it);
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

// Carries out the phases that NextPhase() chooses.
class MemberRunner {
 public:
  MemberRunner(Settings settings, StopSignal& stop) : settings_(std::move(settings)), stop_(stop) {}

  int Run();  // Returns the exit code.

 private:
  Outcome Do(const assembly::Converting& phase);
  Outcome Do(const assembly::Inspecting& phase);
  Outcome Do(const assembly::Joining& phase);
  Outcome Do(const assembly::Restoring& phase);
  Outcome Do(const assembly::Starting& phase);
  Outcome Do(const assembly::Serving& phase);
  Outcome Do(const assembly::Repairing& phase);
  Outcome Do(const assembly::AwaitingData& /*phase*/) { AbandonStorage(); }
  static Outcome Do(const assembly::Exiting& /*phase*/) { std::unreachable(); }

  [[nodiscard]] assembly::Facts facts() const;
  [[nodiscard]] bool StopNodeBefore(const Phase& next, const absl::Status& ended);
  int Exit(const absl::Status& reason);
  void RecordCluster();
  [[nodiscard]] bool HasLostData() const {
    return cluster_ != 0 && !DataDirectory::HoldsMember(settings_.data_directory);
  }
  [[noreturn]] void AbandonStorage();
  absl::Status PrepareDirectory();
  absl::Status Serve(Node& node);
  void UpdateMemberFolder();
  void OnFatal(const absl::Status& status);
  absl::Status TakeFatal();
  int Shutdown(Node& node, const absl::Status& reason);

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

  bool awaits_first_run_ = false;           // It has joined, and not started since.
  std::atomic<std::uint64_t> cluster_ = 0;  // Of the last data that this process has had.
  std::atomic<bool> is_stopping_ = false;
  absl::Mutex mu_;
  absl::Status fatal_ ABSL_GUARDED_BY(mu_);
  Ports ports_{settings_};
  std::unique_ptr<Node> node_;  // Set while Serving.
};

int MemberRunner::Run() {
  Phase phase = assembly::Converting();
  absl::Status ended;
  while (!std::holds_alternative<assembly::Exiting>(phase)) {
    // Before the node stops, so that new connections need not wait for that.
    if (const std::optional<Absence> absence = assembly::AbsenceIn(phase)) {
      ports_.Announce(*absence);
      if (node_ != nullptr && !StopNodeBefore(phase, ended)) return kExitOk;
    }
    const Outcome outcome = std::visit([this](const auto& each) { return this->Do(each); }, phase);
    phase = assembly::NextPhase(phase, outcome, facts());
    ended = outcome.status;
  }
  return Exit(std::get<assembly::Exiting>(phase).reason);
}

assembly::Facts MemberRunner::facts() const {
  return {.self_managed = settings_.self_managed,
          .self_repair = settings_.self_repair,
          .restores = settings_.restore.has_value(),
          .forces_new_cluster = settings_.force_new_cluster,
          .awaits_first_run = awaits_first_run_,
          .failed_since_repair = repairs_at_last_failure_ == repairs_.completed};
}

// Returns false if a signal has come.
bool MemberRunner::StopNodeBefore(const Phase& next, const absl::Status& ended) {
  const bool has_failed = std::holds_alternative<assembly::Repairing>(next) && !ended.ok();
  if (has_failed) repairs_at_last_failure_ = repairs_.completed;
  node_->Stop(has_failed ? std::chrono::milliseconds(0) : kStopTimeout)
      .IgnoreError();  // A damaged store may not flush.
  node_.reset();
  TakeFatal().IgnoreError();
  return stop_.Reset();
}

int MemberRunner::Exit(const absl::Status& reason) {
  ports_.Close();
  const int code = node_ != nullptr ? Shutdown(*node_, reason) : FailToStart(reason);
  node_.reset();
  // The data may have gone while no StorageGuard existed. A member that has just joined has set it aside
  // itself.
  if (code == kExitFailed && !awaits_first_run_ && HasLostData()) AbandonStorage();
  return code;
}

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

// In a converted directory, points the settings to the Raft log, which cannot share etcd's --wal-dir.
absl::Status MemberRunner::PrepareDirectory() {
  const files::ScopedNeed need(files::Need::kVital);
  settings_.log_directory = given_log_directory_;
  CAIRN_RETURN_IF_ERROR(FormerMember::Resume(settings_.data_directory));
  IgnoreRepeatedForce(settings_);
  std::optional<StartTimeoutExtension> extension;
  const auto before_conversion = [&] {
    extension.emplace("Converting etcd's data directory");
    return assembly::CheckBeforeSwap(settings_, assembly::PortUse::kFree);
  };
  const etcd::swap::SwapEnvironment environment{.ports = ports_,
                                                .database = DatabaseOptionsOf(settings_, resources_)};
  CAIRN_ASSIGN_OR_RETURN(settings_.log_directory,
                         etcd::swap::PrepareDirectory(settings_, environment, before_conversion));
  return absl::OkStatus();
}

Outcome MemberRunner::Do(const assembly::Converting& phase) {
  if (!phase.change.ok()) {
    LogWarning("the directories have changed, so this member looks at them again",
               {{"evidence", std::string(MessageOf(phase.change))}});
    ports_.Close();  // A unix socket may have been in them.
    std::this_thread::sleep_for(kSettleTime);
    repairs_ = ReadRepairHistory(settings_.data_directory);
  }
  return {.status = PrepareDirectory()};
}

Outcome MemberRunner::Do(const assembly::Inspecting& /*phase*/) {
  const bool lost_data = HasLostData();
  settings_.joins |= lost_data;
  if (!lost_data) RecordCluster();
  return {.status = CheckNotACopy(settings_.data_directory), .lost_data = lost_data};
}

Outcome MemberRunner::Do(const assembly::Joining& phase) {
  const files::ScopedNeed need(files::Need::kVital);
  const StartTimeoutExtension extension("Waiting to join the cluster");
  const absl::StatusOr<Outcome> outcome = assembly::AwaitAdmission(settings_, ports_, phase.cause);
  if (!outcome.ok()) return {.status = outcome.status()};
  if (outcome->admission) {
    cluster_ = outcome->admission->bootstrap.cluster.value();
    settings_.force_new_cluster = false;
    settings_.grow_to = 0;  // It must not undo a later shrink.
    repairs_ = {};
    awaits_first_run_ = true;
  }
  return *outcome;
}

Outcome MemberRunner::Do(const assembly::Restoring& /*phase*/) {
  const files::ScopedNeed need(files::Need::kVital);
  const StartTimeoutExtension extension("Restoring the cluster's data");
  if (ListensInDataDirectory(settings_)) ports_.Close();  // A restore needs an empty directory.
  return {.status = assembly::FoundFromBackup(settings_)};
}

Outcome MemberRunner::Do(const assembly::Starting& phase) {
  repairable_.reset();
  absl::StatusOr<std::unique_ptr<Node>> node =
      Node::Start(settings_, resources_, clock_, ports_, assembly::MakeFeatures(repairs_, repairable_),
                  phase.admission, std::bind_front(&MemberRunner::OnFatal, this));
  if (!node.ok()) return {.status = node.status()};
  node_ = *std::move(node);
  settings_.force_new_cluster = false;  // Repeating it would drop the members added since.
  awaits_first_run_ = false;
  RecordCluster();
  return {};
}

Outcome MemberRunner::Do(const assembly::Serving& /*phase*/) {
  const absl::Status ended = Serve(*node_);
  if (ended.ok()) UpdateMemberFolder();
  return {.status = ended, .repairable = repairable_};
}

Outcome MemberRunner::Do(const assembly::Repairing& phase) {
  const files::ScopedNeed need(files::Need::kVital);
  PinnedPaths locks;
  for (const std::string& directory : {settings_.data_directory, settings_.log_directory})
    locks.Add(directory + "/LOCK");
  const StorageGuard guard(std::move(locks), std::bind_front(&MemberRunner::OnFatal, this));
  return {.status = repair::RepairOffline(settings_, ports_, DatabaseOptionsOf(settings_, resources_),
                                          phase.damage, phase.if_fails, repairs_)};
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
      if (assembly::CanRejoinAfter(step, facts())) return step;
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

}  // namespace

int RunMember(const Settings& settings, StopSignal& stop) {
  files::WaitForSpace(ReportWaitForSpace);
  return MemberRunner(settings, stop).Run();
}

}  // namespace cairn::kv::node
