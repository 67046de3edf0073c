#include "cmd/cairn-bench/load/process_usage.h"

#include <absl/strings/numbers.h>
#include <fmt/format.h>

#include <algorithm>
#include <ctime>
#include <filesystem>
#include <fstream>
#include <optional>
#include <set>
#include <sstream>
#include <string>
#include <string_view>
#include <system_error>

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
  }
  return usage;
}

std::string NameOf(pid_t process) {
  std::ifstream file(fmt::format("/proc/{}/comm", process));
  std::string name;
  std::getline(file, name);
  return name;
}

namespace {

namespace fs = std::filesystem;

// Returns nullopt unless on loopback: a local process with the same port would be unrelated.
std::optional<int> LocalPort(std::string_view target) {
  const std::size_t colon = target.rfind(':');
  if (colon == std::string_view::npos) return std::nullopt;
  const std::string_view host = target.substr(0, colon);
  if (!host.starts_with("127.") && host != "localhost" && host != "[::1]") return std::nullopt;
  int port = 0;
  if (!absl::SimpleAtoi(std::string(target.substr(colon + 1)), &port)) return std::nullopt;
  return port;
}

// Returns the listening sockets as /proc/PID/fd names them: "socket:[INODE]".
std::set<std::string> SocketsAt(const std::set<std::string>& ports) {
  constexpr std::string_view kListening = "0A";  // proc(5).
  std::set<std::string> sockets;
  for (const char* const path : {"/proc/self/net/tcp", "/proc/self/net/tcp6"}) {
    std::ifstream table(path);
    for (std::string line; std::getline(table, line);) {
      std::istringstream fields(line);
      std::string slot, local, remote, state, queues, timer, retransmits, user, timeout, inode;
      fields >> slot >> local >> remote >> state >> queues >> timer >> retransmits >> user >> timeout >>
          inode;
      if (state != kListening || !ports.contains(local.substr(local.rfind(':') + 1))) continue;
      sockets.insert(fmt::format("socket:[{}]", inode));
    }
  }
  return sockets;
}

bool HasOneOf(const fs::path& process, const std::set<std::string>& sockets) {
  std::error_code error;
  for (fs::directory_iterator entry(process / "fd", error), end; !error && entry != end;
       entry.increment(error)) {
    std::error_code gone;  // The descriptor may have been closed.
    if (sockets.contains(fs::read_symlink(entry->path(), gone).string())) return true;
  }
  return false;
}

}  // namespace

std::vector<pid_t> FindListeners(const std::vector<kv::client::Endpoint>& endpoints) {
  std::set<std::string> ports;  // In hexadecimal, as in /proc/net/tcp.
  for (const kv::client::Endpoint& endpoint : endpoints) {
    if (const std::optional<int> port = LocalPort(endpoint.target))
      ports.insert(fmt::format("{:04X}", *port));
  }
  const std::set<std::string> sockets = SocketsAt(ports);
  std::vector<pid_t> listeners;
  if (sockets.empty()) return listeners;
  std::error_code error;
  for (fs::directory_iterator entry("/proc", error), end; !error && entry != end; entry.increment(error)) {
    pid_t process = 0;
    if (!absl::SimpleAtoi(entry->path().filename().string(), &process)) continue;
    if (HasOneOf(entry->path(), sockets)) listeners.push_back(process);
  }
  std::ranges::sort(listeners);
  return listeners;
}

}  // namespace cairn::bench
