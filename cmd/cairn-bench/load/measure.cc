#include "cmd/cairn-bench/load/measure.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cstdio>
#include <map>
#include <memory>
#include <utility>

#include "cmd/cairn-bench/kubernetes/control_plane.h"
#include "cmd/cairn-bench/lean/lean_loop.h"
#include "cmd/cairn-bench/load/connections.h"
#include "cmd/cairn-bench/load/load_loop.h"
#include "cmd/cairn-bench/load/process_usage.h"
#include "cmd/cairn-bench/load/watcher_group.h"
#include "kv/client/proto.h"
#include "raft/base/status.h"
#include "raft/thread/thread.h"

namespace cairn::bench {
namespace {

constexpr const char* kClearLine = "\r\033[K";

}  // namespace

ProgressLine::ProgressLine(std::string title)
    : title_(std::move(title)), terminal_(isatty(STDERR_FILENO) == 1) {}

ProgressLine::~ProgressLine() {
  if (terminal_) fmt::print(stderr, "{}", kClearLine);
}

void ProgressLine::Show(Clock::duration at, std::int64_t succeeded, std::int64_t failed) {
  if (!terminal_) return;
  const std::chrono::duration<double> now = at;
  const std::chrono::duration<double> since = at - last_;
  const double rate =
      since.count() > 0 ? static_cast<double>(succeeded - last_succeeded_) / since.count() : 0;
  fmt::print(stderr, "{}{} {:.0f} s: {:.0f} a second, {} errors", kClearLine, title_, now.count(), rate,
             failed);
  last_ = at;
  last_succeeded_ = succeeded;
}

namespace {

using Channels = std::vector<std::shared_ptr<grpc::Channel>>;
using Loops = std::vector<std::unique_ptr<LoadThread>>;
using Usages = std::map<pid_t, ProcessUsage>;

constexpr std::chrono::seconds kProgressStep{1};
constexpr std::chrono::hours kMaxRunTime{1};

// Distributes clients and channels over the threads; each loop has at least one channel.
absl::StatusOr<Loops> MakeLoops(const LoadOptions& options,
                                const std::vector<kv::client::Endpoint>& endpoints, const Channels& channels,
                                Phase& phase, std::atomic<std::int64_t>& sequence, LoadLogin* login,
                                ControlPlane* control_plane) {
  Loops loops;
  for (int thread = 0; thread < options.threads; ++thread) {
    LoopConfig config{
        .options = options,
        .phase = phase,
        .sequence = sequence,
        .channels = {},
        .clients = options.clients / options.threads + (thread < options.clients % options.threads ? 1 : 0),
        .thread = thread,
        .login = login,
        .control_plane = control_plane};
    for (std::size_t i = static_cast<std::size_t>(thread); i < channels.size();
         i += static_cast<std::size_t>(options.threads)) {
      config.channels.push_back(channels[i]);
    }
    if (options.lean) {
      CAIRN_ASSIGN_OR_RETURN(loops.emplace_back(), MakeLeanLoop(config, endpoints));
    } else {
      loops.push_back(MakeLoop(config));
    }
  }
  return loops;
}

Usages UsagesOf(const std::vector<pid_t>& processes) {
  Usages usages;
  for (const pid_t process : processes) {
    if (const std::optional<ProcessUsage> usage = UsageOf(process)) usages[process] = *usage;
  }
  return usages;
}

double InSeconds(std::chrono::nanoseconds time) { return std::chrono::duration<double>(time).count(); }

void AddUsages(const Usages& before, const Usages& after, Measurement& measurement) {
  for (const auto& [process, usage] : after) {
    const auto earlier = before.find(process);
    if (earlier == before.end()) continue;
    const double cpu = InSeconds(usage.cpu - earlier->second.cpu);
    if (process == getpid()) {
      measurement.cpu_seconds = cpu;
      measurement.peak_bytes = usage.peak_bytes;
    } else {
      measurement.servers.push_back(
          {.process = process, .name = NameOf(process), .cpu_seconds = cpu, .peak_bytes = usage.peak_bytes});
    }
  }
}

// Waits until the total is reached, or stops the phase when the duration ends.
void WaitForEnd(const LoadOptions& options, Phase& phase, ProgressLine& progress) {
  const Clock::time_point end =
      phase.began() + (options.total > 0 ? std::chrono::milliseconds(kMaxRunTime) : options.duration);
  while (Clock::now() < end) {
    if (phase.WaitForStop(std::min<Clock::time_point>(Clock::now() + kProgressStep, end))) return;
    progress.Show(Clock::now() - phase.began(), phase.succeeded, phase.failed);
  }
  phase.Stop();
}

// An etcd member rejects a token until it has applied the login; a linearizable read waits for that.
void AwaitLogin(LoadLogin& login, const Channels& channels, const LoadOptions& options) {
  etcdserverpb::RangeRequest request;
  request.set_key("health");
  for (const std::shared_ptr<grpc::Channel>& channel : channels) {
    grpc::ClientContext context;
    context.set_deadline(std::chrono::system_clock::now() + options.timeout);
    login.Attach(context);
    etcdserverpb::RangeResponse response;
    // A denied read has waited too, and the load reports other failures.
    etcdserverpb::KV::NewStub(channel)->Range(&context, request, &response).IgnoreError();
  }
}

}  // namespace

std::unique_ptr<LoadLoop> MakeLoop(const LoopConfig& config) {
  if (config.options.rate) return std::make_unique<OpenLoop>(config);
  return std::make_unique<ClosedLoop>(config);
}

double Measurement::PerSecond() const {
  return seconds > 0 ? static_cast<double>(total.latencies.count() - stats.late()) / seconds : 0;
}

bool Measurement::ReachedRate() const {
  constexpr double kMinRateFraction = 0.98;
  // At the end, each client may have a request in flight.
  const double requests = PerSecond() * seconds / std::max(options.watchers, 1);
  return !options.rate || requests + options.clients >= kMinRateFraction * *options.rate * seconds;
}

double Measurement::CpuPerOperation(double of_seconds) const {
  const auto count = static_cast<double>(total.latencies.count());
  return count > 0 ? of_seconds * 1e6 / count : 0;
}

double Measurement::ServerCpuSeconds() const {
  double sum = 0;
  for (const ServerUsage& server : servers) sum += server.cpu_seconds;
  return sum;
}

absl::StatusOr<Measurement> Measure(const LoadOptions& wanted, ProgressLine& progress) {
  Measurement measurement;
  CAIRN_ASSIGN_OR_RETURN(measurement.options, ResolveOptions(wanted));
  const LoadOptions& options = measurement.options;
  CAIRN_ASSIGN_OR_RETURN(const std::vector<kv::client::Endpoint> endpoints, SelectEndpoints(options));
  CAIRN_ASSIGN_OR_RETURN(const Channels channels, Connect(endpoints, options.lean ? 0 : options.channels));
  CAIRN_ASSIGN_OR_RETURN(const std::unique_ptr<LoadLogin> login, LoadLogin::Open(options));
  if (login != nullptr) AwaitLogin(*login, channels, options);
  std::vector<pid_t> processes = options.servers.empty() ? FindListeners(options.endpoints) : options.servers;
  processes.push_back(getpid());

  Phase phase;
  std::unique_ptr<WatcherGroup> watcher_group;
  if (options.watchers > 0) {
    CAIRN_ASSIGN_OR_RETURN(watcher_group, WatcherGroup::Create(options, channels, phase, login.get()));
  }
  std::unique_ptr<ControlPlane> control_plane;
  if (options.operation == "kubernetes") {
    CAIRN_ASSIGN_OR_RETURN(control_plane, ControlPlane::Start(options));
  }
  std::atomic<std::int64_t> sequence = 0;
  CAIRN_ASSIGN_OR_RETURN(const Loops loops, MakeLoops(options, endpoints, channels, phase, sequence,
                                                      login.get(), control_plane.get()));
  std::vector<Thread> threads;
  for (const auto& loop : loops) threads.emplace_back("bench-load", [&loop] { loop->Run(); });
  phase.WaitForStop(Clock::now() + options.warm_up);

  const Usages before = UsagesOf(processes);
  phase.BeginMeasuring(options.total);
  WaitForEnd(options, phase, progress);
  // Requests still in flight count, because they started during the measurement.
  for (Thread& thread : threads) thread.Stop();

  const Clock::time_point last_response = Clock::now();
  for (const auto& loop : loops) {
    CAIRN_RETURN_IF_ERROR(loop->Finish());
    measurement.stats.Merge(loop->stats());
    measurement.busiest_thread = std::max(measurement.busiest_thread, loop->busy());
  }
  if (watcher_group != nullptr) {
    CAIRN_ASSIGN_OR_RETURN(const LoadStats events, watcher_group->WaitForEvents(phase.succeeded));
    measurement.stats.ClearSuccesses();
    measurement.stats.Merge(events);
    measurement.busiest_thread = std::max(measurement.busiest_thread, watcher_group->busy());
  }
  if (control_plane != nullptr) {
    // Else a server would gain by delaying its events.
    CAIRN_RETURN_IF_ERROR(control_plane->WaitForWatches());
    measurement.seconds = measurement.watch_lag_seconds = InSeconds(Clock::now() - last_response);
  }
  AddUsages(before, UsagesOf(processes), measurement);
  measurement.total = measurement.stats.Total();
  const bool timed = phase.end() != Clock::time_point::max();
  measurement.seconds += InSeconds(timed ? phase.end() - phase.began() : measurement.stats.last_response());
  return measurement;
}

}  // namespace cairn::bench
