// cairnd: a node of cairn.
#include <absl/synchronization/mutex.h>
#include <fmt/format.h>
#include <grpc/support/log.h>
#include <sys/resource.h>
#include <systemd/sd-daemon.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <string>
#include <utility>
#include <vector>

#include "cairn_version.h"
#include "cmd/cairnd/heap.h"
#include "cmd/cairnd/stop_signal.h"
#include "cmd/cairnd/test_clock.h"
#include "kv/config/flags.h"
#include "kv/config/settings.h"
#include "kv/datadir/data_directory.h"
#include "kv/node/limited_warning.h"
#include "kv/node/log.h"
#include "kv/node/node.h"
#include "raft/base/errno_text.h"
#include "raft/base/status.h"

namespace cairn::node {
namespace {

constexpr int kExitOk = 0;
constexpr int kExitFailed = 1;
constexpr int kExitUsage = 2;
// From the cluster: to start it again makes no sense (deploy/cairnd.service).
constexpr int kExitRemoved = 3;

constexpr std::chrono::milliseconds kStep{100};
constexpr std::chrono::milliseconds kStopPatience{5000};

std::vector<std::pair<std::string, std::string>> ReadEnvironment() {
  std::vector<std::pair<std::string, std::string>> variables;
  for (char** entry = environ; *entry != nullptr; ++entry) {
    const std::string_view text = *entry;
    const std::size_t equals = text.find('=');
    if (equals == std::string_view::npos) continue;
    variables.emplace_back(text.substr(0, equals), text.substr(equals + 1));
  }
  return variables;
}

int Usage(const absl::Status& status) {
  fmt::print(stderr, "cairnd: {}\n", MessageOf(status));
  return kExitUsage;
}

// Each client costs a descriptor; the soft limit of a login shell is 1024.
void RaiseFileLimit() {
  rlimit limit{};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0 || limit.rlim_cur == limit.rlim_max) return;
  limit.rlim_cur = limit.rlim_max;
  setrlimit(RLIMIT_NOFILE, &limit);
}

// Abseil's search for lock cycles is on in Debian's build and costs several per cent; it stays on where we
// look for mistakes.
void SwitchOffDeadlockDetection() {
#if defined(__OPTIMIZE__) && !defined(__SANITIZE_THREAD__) && !defined(__SANITIZE_ADDRESS__)
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
#endif
}

// With gRPC's default, c-ares, even a name in /etc/hosts waits for a name server that is down.
void UseSystemResolver() {
  setenv("GRPC_DNS_RESOLVER", "native", /*replace=*/0);  // NOLINT(concurrency-mt-unsafe): no thread runs yet.
}

void TakeGrpcLog() {
  gpr_set_log_verbosity(GPR_LOG_SEVERITY_ERROR);
  gpr_set_log_function(+[](gpr_log_func_args* line) {
    static auto* const warning = new LimitedWarning("gRPC error");  // gRPC's threads outlive main().
    warning->Log(line->message);
  });
}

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

void LogStart(const Settings& settings, const FlagValues& flags) {
  LogInfo("cairnd starts",
          {{"version", CAIRN_VERSION}, {"commit", CAIRN_COMMIT}, {"pid", fmt::to_string(getpid())}});
  for (const std::string& notice : flags.notices()) LogInfo(notice);
  for (const std::string& warning : flags.warnings()) LogWarning(warning);
  for (const std::string& warning : settings.warnings) LogWarning(warning);
}

int FailToStart(const absl::Status& status) {
  LogError("cannot start", {{"reason", std::string(MessageOf(status))}});
  if (absl::IsResourceExhausted(status)) {
    LogError("the disk is full; free some space and start again, the log alone takes 128 MiB");
  }
  return TellsOfRemoval(status) ? kExitRemoved : kExitFailed;
}

int Run(const Settings& settings, const FlagValues& flags) {
  absl::StatusOr<std::unique_ptr<StopSignal>> stop = StopSignal::Create();
  if (!stop.ok()) return Usage(stop.status());
  if (const absl::Status log = SetUpLog(settings.log); !log.ok()) return Usage(log);
  TakeGrpcLog();
  LogStart(settings, flags);
  const Resources resources = DetectResources(settings);

  std::atomic<bool> failed{false};
  const std::shared_ptr<const raft::NodeClock> clock = ClockOfThisNode();
  absl::StatusOr<std::unique_ptr<Node>> node =
      Node::Start(settings, resources, clock, [&](const absl::Status& status) {
        LogError("this member cannot go on", {{"reason", std::string(MessageOf(status))}});
        failed = true;
        (*stop)->Raise();
      });
  if (!node.ok()) return FailToStart(node.status());
  // Until here nothing was served: a signal simply ended us, however long recovery took.
  (*stop)->CatchNext();
  TrimHeapAtOnce();
  // Cluster time is carried on by steps while there are leases, and may not wait for an election timeout.
  const std::chrono::milliseconds step_time = std::min(kStep, settings.election_timeout / 4);
  bool removed = false;
  bool ready = false;
  // The first step comes at once: it publishes the name and URLs that the first clients look for.
  for (std::chrono::milliseconds wait{0}; !(*stop)->Wait(wait); wait = step_time) {
    TrimHeap(resources.memory_bytes);
    if ((*stop)->TakeHangup()) OnHangup(settings.log);
    const absl::Status step = (*node)->Step(clock->Now());
    if (step.ok() && !ready && (*node)->IsReady()) {
      ready = true;
      NotifySystemd("READY=1");
    }
    if (step.ok()) continue;
    removed = TellsOfRemoval(step);
    failed = !removed;
    LogError(removed ? "this member was removed from the cluster" : "this member cannot go on",
             {{"reason", std::string(MessageOf(step))}});
    break;
  }
  (*stop)->ExitOnNext();
  LogInfo("stopping");
  NotifySystemd("STOPPING=1");
  const absl::Status closed = (*node)->Stop(failed ? std::chrono::milliseconds(0) : kStopPatience);
  if (!closed.ok()) {
    LogError("the store could not be flushed; the log still has what it lacks",
             {{"reason", std::string(MessageOf(closed))}});
    failed = true;
  }
  LogInfo("stopped");
  if (removed) return kExitRemoved;
  return failed ? kExitFailed : kExitOk;
}

int Main(const std::vector<std::string>& arguments) {
  const absl::StatusOr<FlagValues> flags = ParseFlags(arguments, ReadEnvironment());
  if (!flags.ok()) return Usage(flags.status());
  if (flags->Switch("help")) {
    fmt::print("{}", HelpText());
    return kExitOk;
  }
  if (flags->Switch("version")) {
    fmt::print("cairnd {} (commit {})\n", CAIRN_VERSION, CAIRN_COMMIT);
    return kExitOk;
  }
  const absl::StatusOr<Settings> settings = MakeSettings(*flags, &DataDirectory::HoldsMember);
  if (!settings.ok()) {
    for (const std::string& warning : flags->warnings()) fmt::print(stderr, "cairnd: {}\n", warning);
    return Usage(settings.status());
  }
  SwitchOffDeadlockDetection();
  RaiseFileLimit();
  UseSystemResolver();
  return Run(*settings, *flags);
}

}  // namespace
}  // namespace cairn::node

int main(int argc, char** argv) { return cairn::node::Main({argv + 1, argv + argc}); }
