#include "cmd/cairnd/run_member.h"

#include <absl/synchronization/mutex.h>
#include <absl/synchronization/notification.h>
#include <fmt/format.h>
#include <systemd/sd-daemon.h>

#include <algorithm>
#include <chrono>
#include <thread>
#include <utility>

#include "cmd/cairnd/heap.h"
#include "cmd/cairnd/test_clock.h"
#include "kv/datadir/member_folder.h"
#include "kv/datadir/swap_marker.h"
#include "kv/membership/membership_monitor.h"
#include "kv/node/node.h"
#include "kv/node/node_conversion.h"
#include "kv/telemetry/log/log.h"
#include "raft/base/errno_text.h"
#include "raft/base/status.h"

namespace cairn::kv::node {
namespace {

constexpr std::chrono::milliseconds kStep{100};
constexpr std::chrono::milliseconds kStopTimeout{5000};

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
  if (absl::IsResourceExhausted(status)) {
    LogError("the disk is full; free some space and start again, the log alone takes 128 MiB");
  }
  return IsRemovalError(status) ? kExitRemoved : kExitFailed;
}

// Keeps systemd's start timeout from expiring for as long as it exists.
class StartTimeoutExtension {
 public:
  ~StartTimeoutExtension() {
    done_.Notify();
    thread_.join();
    NotifySystemd("STATUS=");
  }

 private:
  void Run() {
    for (absl::Duration wait; !done_.WaitForNotificationWithTimeout(wait); wait = absl::Seconds(5))
      NotifySystemd("EXTEND_TIMEOUT_USEC=90000000\nSTATUS=Converting etcd's data directory");
  }

  absl::Notification done_;
  std::thread thread_{[this] { Run(); }};
};

class MemberRunner {
 public:
  MemberRunner(Settings settings, StopSignal& stop) : settings_(std::move(settings)), stop_(stop) {}

  absl::Status PrepareDirectory() {
    std::optional<StartTimeoutExtension> extension;
    return ConvertEtcdDirectory(settings_, resources_, [&extension] { extension.emplace(); });
  }

  // Starts the member and runs it until it stops. Returns the exit code, or nullopt to restart it.
  std::optional<int> RunOnce();

 private:
  absl::Status Serve(Node& node);
  void UpdateMemberFolder();
  void OnFatal(const absl::Status& status);
  absl::Status TakeFatal();
  int Shutdown(Node& node, const absl::Status& reason);
  std::optional<int> Repair(const recovery::Damage& damage, recovery::IfRepairFails if_fails);

  Settings settings_;
  StopSignal& stop_;
  const MemberFolder member_folder_{settings_.data_directory};
  bool placeholder_failed_ = false;
  const Resources resources_ = DetectResources(settings_);
  const std::shared_ptr<const raft::NodeClock> clock_ = ClockFromEnvironment();
  RepairHistory repairs_ = ReadRepairHistory(settings_.data_directory);
  std::optional<std::uint64_t> repairs_at_last_failure_;
  absl::Mutex mu_;
  absl::Status fatal_ ABSL_GUARDED_BY(mu_);
};

std::optional<int> MemberRunner::RunOnce() {
  absl::StatusOr<std::unique_ptr<Node>> node = Node::Start(
      settings_, resources_, clock_, repairs_, [this](const absl::Status& status) { OnFatal(status); });
  if (!node.ok()) {
    const std::optional<recovery::Damage> damage = recovery::DamageOf(node.status());
    if (!damage) return FailToStart(node.status());
    if (settings_.self_repair && !settings_.force_new_cluster)
      return Repair(*damage, recovery::IfRepairFails::kRetry);
    return FailToStart(absl::DataLossError(fmt::format("{}; {}", damage->cause, recovery::kDamageAdvice)));
  }
  const absl::Status ended = Serve(**node);
  if (ended.ok()) UpdateMemberFolder();
  const std::optional<recovery::Damage> damage =
      ended.ok() ? (*node)->RepairableDamage() : recovery::DamageOf(ended);
  if (!damage || !settings_.self_repair) return Shutdown(**node, ended);

  (*node)
      ->Stop(ended.ok() ? kStopTimeout : std::chrono::milliseconds(0))
      .IgnoreError();  // A damaged store may not flush.
  node->reset();
  TakeFatal().IgnoreError();
  if (!stop_.Reset()) return kExitOk;
  // Quarantine turns off compactions, which may avoid the failure. A second one shows that it does not.
  const bool failed_again =
      !ended.ok() && std::exchange(repairs_at_last_failure_, repairs_.completed) == repairs_.completed;
  return Repair(*damage,
                failed_again ? recovery::IfRepairFails::kRetry : recovery::IfRepairFails::kQuarantine);
}

absl::Status MemberRunner::Serve(Node& node) {
  // Up to here nothing was served, so a signal ended the process immediately, even during a long recovery.
  stop_.CatchNext();
  UpdateMemberFolder();
  ReleaseFreeHeap();
  // While leases exist, steps advance cluster time, so they must come well within an election timeout.
  const std::chrono::milliseconds step_time = std::min(kStep, settings_.election_timeout / 4);
  bool ready = false;
  // The first step comes at once: it publishes the name and URLs that the first clients look for.
  for (std::chrono::milliseconds wait{0}; !stop_.Wait(wait) && !node.RepairableDamage(); wait = step_time) {
    TrimHeap(resources_.memory_bytes);
    // After a crash, a start script would take the directory for empty.
    if (settings_.as_etcd && !placeholder_failed_ && member_folder_.WasDeletedAfterSwap())
      UpdateMemberFolder();
    if (stop_.TakeHangup()) OnHangup(settings_.log);
    if (absl::Status step = node.Step(clock_->Now()); !step.ok()) {
      LogError(
          IsRemovalError(step) ? "this member was removed from the cluster" : "this member cannot continue",
          {{"reason", std::string(MessageOf(step))}});
      return step;
    }
    if (!ready && node.IsReady()) {
      ready = true;
      NotifySystemd("READY=1");
    }
  }
  return recovery::MarkDamage(TakeFatal(), /*in_store=*/true);
}

// Not fatal: a member must also start on a full disk.
void MemberRunner::UpdateMemberFolder() {
  if (settings_.as_etcd && member_folder_.WasEmptiedAfterSwap())
    LogWarning(
        "'member' was deleted, which keeps cairn's data; to reset this member, empty all of --data-dir");
  absl::Status status = SwapMarker(settings_.data_directory).Renew();
  if (settings_.as_etcd) status.Update(member_folder_.RenewPlaceholder());
  placeholder_failed_ = !status.ok();
  if (placeholder_failed_)
    LogWarning("cannot update the folder 'member'", {{"reason", std::string(MessageOf(status))}});
}

void MemberRunner::OnFatal(const absl::Status& status) {
  LogError("this member cannot continue", {{"reason", std::string(MessageOf(status))}});
  const absl::MutexLock lock(&mu_);
  fatal_.Update(status);
  stop_.Raise();
}

absl::Status MemberRunner::TakeFatal() {
  const absl::MutexLock lock(&mu_);
  return std::exchange(fatal_, absl::OkStatus());
}

int MemberRunner::Shutdown(Node& node, const absl::Status& reason) {
  stop_.ExitOnNext();
  LogInfo("stopping");
  NotifySystemd("STOPPING=1");
  const bool removed = IsRemovalError(reason);
  const absl::Status closed = node.Stop(reason.ok() || removed ? kStopTimeout : std::chrono::milliseconds(0));
  if (!closed.ok()) {
    LogError("the store could not be flushed; the missing writes remain in the log",
             {{"reason", std::string(MessageOf(closed))}});
  }
  LogInfo("stopped");
  if (removed) return kExitRemoved;
  return reason.ok() && closed.ok() && TakeFatal().ok() ? kExitOk : kExitFailed;
}

std::optional<int> MemberRunner::Repair(const recovery::Damage& damage, recovery::IfRepairFails if_fails) {
  const absl::Status status = RepairMember(settings_, resources_, damage, if_fails, repairs_);
  if (!status.ok()) return FailToStart(status);
  settings_.force_new_cluster = false;  // Repeating it would drop the members added since.
  return std::nullopt;
}

}  // namespace

int RunMember(const Settings& settings, StopSignal& stop) {
  MemberRunner runner(settings, stop);
  if (const absl::Status prepared = runner.PrepareDirectory(); !prepared.ok()) return FailToStart(prepared);
  while (true) {
    if (const std::optional<int> exit_code = runner.RunOnce()) return *exit_code;
  }
}

}  // namespace cairn::kv::node
