#include "cmd/cairn-bench/load/process_usage.h"

#include <absl/strings/numbers.h>
#include <fmt/format.h>

#include <ctime>
#include <fstream>
#include <string_view>

namespace cairn::bench {
namespace {

// proc(5): "VmHWM:      1234 kB". 0 if there is no such line.
std::int64_t BytesIn(const std::string& line, std::string_view field) {
  if (!line.starts_with(field)) return 0;
  std::int64_t kibibytes = 0;
  const std::string number = line.substr(field.size(), line.rfind(" kB") - field.size());
  return absl::SimpleAtoi(number, &kibibytes) ? kibibytes * 1024 : 0;
}

}  // namespace

std::optional<ProcessUsage> UsageOf(pid_t process) {
  // The CPU clock is exact; /proc has a resolution of 10 ms.
  clockid_t clock{};
  timespec time{};
  if (clock_getcpuclockid(process, &clock) != 0 || clock_gettime(clock, &time) != 0) return std::nullopt;
  ProcessUsage usage{.cpu = std::chrono::seconds(time.tv_sec) + std::chrono::nanoseconds(time.tv_nsec)};
  std::ifstream status(fmt::format("/proc/{}/status", process));
  for (std::string line; std::getline(status, line);) {
    usage.peak_bytes += BytesIn(line, "VmHWM:");
    usage.anonymous_bytes += BytesIn(line, "RssAnon:") + BytesIn(line, "RssShmem:");
  }
  return usage;
}

std::string NameOf(pid_t process) {
  std::ifstream file(fmt::format("/proc/{}/comm", process));
  std::string name;
  std::getline(file, name);
  return name;
}

}  // namespace cairn::bench
