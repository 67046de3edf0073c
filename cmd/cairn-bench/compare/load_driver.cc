#include "cmd/cairn-bench/compare/load_driver.h"

#include <fmt/format.h>
#include <sys/utsname.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <optional>
#include <string>
#include <thread>
#include <utility>

#include "cmd/cairn-bench/compare/bench_target.h"
#include "cmd/cairn-bench/load/process_usage.h"
#include "jepsen/cluster/interrupt.h"
#include "raft/base/status.h"

namespace cairn::bench {
namespace {

// Most kernels also charge interrupt time to the interrupted process.
bool ProcessesHaveInterrupts() {
  utsname kernel{};
  uname(&kernel);
  std::ifstream config(fmt::format("/boot/config-{}", kernel.release));
  for (std::string line; std::getline(config, line);) {
    if (line == "CONFIG_IRQ_TIME_ACCOUNTING=y") return false;
  }
  return true;
}

// CPU time of all processes plus steal time. Includes interrupts if process times do: most come from the
// benchmark's packets, and are subtracted with its processes.
double MachineSeconds() {
  static const bool with_interrupts = ProcessesHaveInterrupts();
  std::ifstream file("/proc/stat");
  std::string cpu;
  double user = 0, nice = 0, system = 0, idle = 0, wait = 0, interrupts = 0, soft_interrupts = 0, stolen = 0;
  file >> cpu >> user >> nice >> system >> idle >> wait >> interrupts >> soft_interrupts >> stolen;
  if (with_interrupts) system += interrupts + soft_interrupts;
  return (user + nice + system + stolen) / static_cast<double>(sysconf(_SC_CLK_TCK));
}

}  // namespace

ExternalCpu::ExternalCpu(std::vector<pid_t> excluded)
    : excluded_(std::move(excluded)), began_(Clock::now()), before_(Seconds()) {}

double ExternalCpu::Seconds() const {
  double seconds = MachineSeconds();
  for (const pid_t process : excluded_) {
    const std::optional<ProcessUsage> usage = UsageOf(process);
    if (usage) seconds -= std::chrono::duration<double>(usage->cpu).count();
  }
  return seconds;
}

double ExternalCpu::Share() const {
  const std::chrono::duration<double> time = Clock::now() - began_;
  const double capacity = time.count() * std::thread::hardware_concurrency();
  return std::clamp((Seconds() - before_) / capacity, 0.0, 1.0);
}

LoadDriver::LoadDriver(std::string stage, BenchTarget target, std::vector<kv::client::Endpoint> endpoints,
                       BenchComparison& comparison)
    : stage_(std::move(stage)), target_(target), endpoints_(std::move(endpoints)), comparison_(comparison) {}

absl::StatusOr<Measurement> LoadDriver::Run(std::string_view what, LoadOptions options) {
  if (jepsen::interrupted) return absl::CancelledError("interrupted");
  const std::string title = fmt::format("{}, {}: {}", stage_, NameOf(target_), what);
  ProgressLine progress(title);
  options.endpoints = endpoints_;
  if (comparison_.secure) {
    options.user = kLoadUser;
    options.password = kLoadPassword;
  }
  options.servers = FindListeners(endpoints_);
  std::vector<pid_t> processes = options.servers;
  processes.push_back(getpid());
  const ExternalCpu others(std::move(processes));
  absl::StatusOr<Measurement> measurement = bench::Measure(options, progress);
  comparison_.external_cpu = std::max(comparison_.external_cpu, others.Share());
  if (!measurement.ok()) return Annotate(measurement.status(), title);
  if (measurement->total.latencies.count() > 0) return measurement;
  const auto& texts = measurement->stats.error_texts();
  return absl::UnavailableError(
      fmt::format("{}: no request succeeded{}", title, texts.empty() ? "" : ": " + texts.begin()->first));
}

absl::Status LoadDriver::Measure(ComparedLoad load, LoadOptions options) {
  CAIRN_ASSIGN_OR_RETURN(Measurement measurement, Run(NameOf(load), std::move(options)));
  Record(load, std::move(measurement));
  return absl::OkStatus();
}

absl::StatusOr<Measurement> LoadDriver::Fill(LoadOptions options) {
  const std::int64_t keys = options.key_space;
  const std::int64_t batch_size = std::max<std::int64_t>(options.pipeline, 1);
  options.keys = KeyOrder::kSequential;
  options.total = (keys + batch_size - 1) / batch_size;
  options.warm_up = {};  // It would take the first keys, and they would not be counted.
  CAIRN_ASSIGN_OR_RETURN(Measurement filled, Run(fmt::format("writing {} keys", keys), std::move(options)));
  const std::int64_t written = filled.total.latencies.count();
  if (written >= keys) return filled;
  return absl::UnavailableError(fmt::format("{} stored only {} of {} keys", NameOf(target_), written, keys));
}

void LoadDriver::Record(ComparedLoad load, Measurement measurement) {
  comparison_.measurements[{target_, load}].push_back(std::move(measurement));
}

Measurement MeasurementOf(std::span<const Clock::duration> times) {
  Measurement measurement;
  measurement.options.operation.clear();
  for (const Clock::duration time : times) {
    measurement.stats.RecordSuccess({}, time, /*found=*/true);
    measurement.seconds += std::chrono::duration<double>(time).count();
  }
  measurement.total = measurement.stats.Total();
  return measurement;
}

}  // namespace cairn::bench
