#include "cmd/cairn-bench/compare/external_cpu.h"

#include <fmt/format.h>
#include <sys/utsname.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <optional>
#include <string>
#include <thread>
#include <utility>

#include "cmd/cairn-bench/load/process_usage.h"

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

}  // namespace cairn::bench
