#include "cmd/cairnctl/launcher/daemon.h"

#include <absl/strings/numbers.h>
#include <fmt/format.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <deque>
#include <fstream>
#include <thread>

#include "cmd/cairnctl/launcher/small_file.h"
#include "raft/base/errno_text.h"

namespace cairn::ctl {
namespace {

constexpr std::chrono::milliseconds kDaemonPollInterval{5};

// A command line reads as empty during execve() and exit(), so this waits for either to finish.
std::string SettledCommandLine(pid_t pid) {
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(5);
  while (true) {
    std::string line = ReadSmallFile(fmt::format("/proc/{}/cmdline", pid));
    if (!line.empty() || ProcessHasExited(pid) || std::chrono::steady_clock::now() > deadline) return line;
    std::this_thread::sleep_for(kDaemonPollInterval);
  }
}

}  // namespace

// The main thread is a zombie while the others still hold the process's files.
bool ProcessHasExited(pid_t pid) {
  const std::string status = ReadSmallFile(fmt::format("/proc/{}/status", pid));
  return status.empty() || (status.contains("\nState:\tZ") && status.contains("\nThreads:\t1\n"));
}

std::optional<pid_t> Daemon::RunningPid() const {
  pid_t pid = 0;
  if (!absl::SimpleAtoi(ReadSmallFile(pid_file), &pid) || pid <= 0) return std::nullopt;
  std::string expected(1, '\0');
  for (const std::string& argument : identity) expected.append(argument).push_back('\0');
  if (SettledCommandLine(pid).find(expected) == std::string::npos) return std::nullopt;
  return pid;
}

bool Daemon::IsPaused() const {
  const std::optional<pid_t> pid = RunningPid();
  return pid && ReadSmallFile(fmt::format("/proc/{}/status", *pid)).contains("\nState:\tT");
}

absl::Status Daemon::Signal(int signal) const {
  const std::optional<pid_t> pid = RunningPid();
  if (!pid || kill(*pid, signal) == 0 || errno == ESRCH) return absl::OkStatus();
  return absl::PermissionDeniedError(fmt::format("cannot signal process {}: {}", *pid, ErrnoText(errno)));
}

bool Daemon::WaitForExit(std::chrono::seconds timeout) const {
  const auto deadline = std::chrono::steady_clock::now() + timeout;
  while (RunningPid()) {
    if (std::chrono::steady_clock::now() > deadline) return false;
    std::this_thread::sleep_for(kDaemonPollInterval);
  }
  unlink(pid_file.c_str());
  return true;
}

std::string Daemon::LogTail() const {
  std::ifstream file(log);
  std::deque<std::string> lines;
  for (std::string line; std::getline(file, line);) {
    lines.push_back(line);
    if (lines.size() > 5) lines.pop_front();
  }
  std::string tail;
  for (const std::string& line : lines) tail.append(line).push_back('\n');
  return tail;
}

}  // namespace cairn::ctl
