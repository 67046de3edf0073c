#include "jepsen/cluster/process.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sched.h>
#include <spawn.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <thread>
#include <tuple>

#include "jepsen/cluster/sync_gate.h"
#include "raft/base/assert.h"
#include "raft/base/errno_text.h"
#include "raft/base/status.h"
#include "raft/base/unique_fd.h"

namespace cairn::jepsen {
namespace {

// Returns a null-terminated array for execve(). `words` must outlive it.
std::vector<char*> Pointers(std::vector<std::string>& words) {
  std::vector<char*> pointers;
  for (std::string& word : words) pointers.push_back(word.data());
  pointers.push_back(nullptr);
  return pointers;
}

std::vector<std::string> EnvironmentWith(const std::vector<std::string>& overrides) {
  const auto name_of = [](std::string_view variable) { return variable.substr(0, variable.find('=')); };
  std::vector<std::string> all = overrides;
  for (char** entry = environ; *entry != nullptr; ++entry) {
    if (std::ranges::count(overrides, name_of(*entry), name_of) == 0) all.emplace_back(*entry);
  }
  std::erase_if(all, [](const std::string& variable) { return !variable.contains('='); });
  return all;
}

// Async-signal-safe.
void LeadSessionOn(int terminal) {
  setsid();
  ioctl(terminal, TIOCSCTTY, 0);
  dup2(open("/dev/null", O_RDONLY | O_CLOEXEC), STDIN_FILENO);
}

}  // namespace

bool ExitStatus::graceful() const {
  return WIFSIGNALED(status) ? WTERMSIG(status) == SIGTERM : WEXITSTATUS(status) == 0;
}

std::string ExitStatus::description() const {
  if (WIFSIGNALED(status)) return fmt::format("was killed by signal {}", WTERMSIG(status));
  return fmt::format("exited with {}", WEXITSTATUS(status));
}

Process::~Process() {
  if (!running() || options_.mode != ProcessMode::kSupervised) return;
  Signal(SIGKILL);
  Wait(std::chrono::milliseconds(0));
}

absl::Status Process::Start() {
  CAIRN_ASSERT(!running(), "already running as process {}", pid_);
  UniqueFd output;
  if (options_.mode == ProcessMode::kSupervised && !options_.terminal) {
    output.reset(open(options_.log.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644));
    if (!output.valid())
      return absl::UnavailableError(fmt::format("cannot write {}: {}", options_.log, ErrnoText(errno)));
  }
  std::vector<std::string> words = options_.command;
  std::vector<std::string> variables = EnvironmentWith(options_.environment);
  const std::vector<char*> arguments = Pointers(words);
  const std::vector<char*> environment = Pointers(variables);
  return options_.mode == ProcessMode::kSupervised
             ? Fork(arguments.data(), environment.data(), options_.terminal.value_or(output.get()))
             : Spawn(arguments.data(), environment.data());
}

absl::Status Process::SpawnError() const {
  return absl::ErrnoToStatus(spawn_errno_, "cannot run " + options_.command.front());
}

absl::Status Process::Spawn(char* const* arguments, char* const* environment) {
  posix_spawn_file_actions_t actions;
  posix_spawn_file_actions_init(&actions);
  posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  // The parent may have blocked these signals for sigwait().
  sigset_t mask;
  pthread_sigmask(SIG_SETMASK, nullptr, &mask);
  sigdelset(&mask, SIGINT);
  sigdelset(&mask, SIGTERM);
  posix_spawnattr_setsigmask(&attributes, &mask);
  posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK);
  spawn_errno_ = posix_spawnp(&pid_, arguments[0], &actions, &attributes, arguments, environment);
  posix_spawn_file_actions_destroy(&actions);
  posix_spawnattr_destroy(&attributes);
  if (spawn_errno_ == 0) return absl::OkStatus();
  pid_ = 0;
  return SpawnError();
}

// posix_spawn() cannot set a parent-death signal, a namespace or a seccomp filter. The parent has threads, so
// the child may only make system calls.
absl::Status Process::Fork(char* const* arguments, char* const* environment, int output) {
  std::array<int, 2> ends{};
  if (pipe2(ends.data(), O_CLOEXEC) != 0) return absl::ErrnoToStatus(errno, "cannot start a process");
  const UniqueFd exec_result(ends[0]);  // Yields errno, or nothing once the program runs.
  UniqueFd exec_report(ends[1]);
  SyncGate::Handover handover;
  if (options_.gate != nullptr) handover = options_.gate->Prepare();
  const pid_t parent = getpid();
  const pid_t pid = fork();
  if (pid == 0) {
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() != parent) _exit(125);
    if (options_.terminal) {
      LeadSessionOn(output);
    } else {
      signal(SIGINT, SIG_IGN);  // The parent handles Ctrl-C and stops the child.
    }
    dup2(output, 1);
    dup2(output, 2);
    if (options_.network && setns(*options_.network, CLONE_NEWNET) != 0) _exit(123);
    if (options_.gate != nullptr && !SyncGate::Install(handover)) _exit(124);
    execvpe(arguments[0], arguments, environment);
    std::ignore = write(exec_report.get(), &errno, sizeof(errno));
    _exit(126);
  }
  if (pid < 0) return absl::UnavailableError(fmt::format("cannot start a process: {}", ErrnoText(errno)));
  pid_ = pid;
  exec_report.reset();
  if (options_.gate != nullptr) CAIRN_RETURN_IF_ERROR(options_.gate->Attach(handover));
  if (TEMP_FAILURE_RETRY(read(exec_result.get(), &spawn_errno_, sizeof(spawn_errno_))) <= 0)
    return absl::OkStatus();
  Join();
  return SpawnError();
}

void Process::Signal(int signal) {
  CAIRN_ASSERT(running(), "no process to signal");
  kill(pid_, signal);
}

ExitStatus Process::Wait(std::chrono::milliseconds timeout) {
  CAIRN_ASSERT(running(), "no process to wait for");
  const auto deadline = std::chrono::steady_clock::now() + timeout;
  while (timeout.count() != 0 && std::chrono::steady_clock::now() <= deadline) {
    if (const std::optional<ExitStatus> end = PollExit()) return *end;
    std::this_thread::sleep_for(std::chrono::milliseconds(2));
  }
  if (timeout.count() != 0) kill(pid_, SIGKILL);
  const std::optional<ExitStatus> end = Join();
  CAIRN_ASSERT(end.has_value(), "cannot wait for process {}", pid_);
  return *end;
}

std::optional<ExitStatus> Process::Reap(int flags) {
  if (!running()) return std::nullopt;
  int status = 0;
  for (pid_t ended = 0; (ended = waitpid(pid_, &status, flags)) != pid_;) {
    if (ended == 0 || errno != EINTR) return std::nullopt;
  }
  pid_ = 0;
  return ExitStatus{.status = status};
}

}  // namespace cairn::jepsen
