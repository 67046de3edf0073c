#include "kv/recovery/objects/s3/credential_process.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <chrono>
#include <csignal>

#include "raft/base/status.h"
#include "raft/base/unique_fd.h"

namespace cairn::kv::recovery::s3 {
namespace {

// The command gets its own process group, and none of this process's sockets, locks or signal settings.
absl::StatusOr<pid_t> StartCredentialProcess(const std::string& command, const UniqueFd& output) {
  posix_spawn_file_actions_t actions;
  posix_spawn_file_actions_init(&actions);
  posix_spawn_file_actions_adddup2(&actions, output.get(), STDOUT_FILENO);
  posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
#if __GLIBC_PREREQ(2, 34)  // Before that, only O_CLOEXEC closes descriptors.
  posix_spawn_file_actions_addclosefrom_np(&actions, STDERR_FILENO + 1);
#endif
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  sigset_t signals;
  sigemptyset(&signals);
  posix_spawnattr_setsigmask(&attributes, &signals);
  sigfillset(&signals);
  posix_spawnattr_setsigdefault(&attributes, &signals);
  posix_spawnattr_setflags(&attributes,
                           POSIX_SPAWN_SETPGROUP | POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);
  const std::array<const char*, 4> words = {"sh", "-c", command.c_str(), nullptr};
  pid_t child = 0;
  const int error =
      posix_spawn(&child, "/bin/sh", &actions, &attributes, const_cast<char* const*>(words.data()), environ);
  posix_spawnattr_destroy(&attributes);
  posix_spawn_file_actions_destroy(&actions);
  if (error != 0) return absl::ErrnoToStatus(error, "cannot start /bin/sh");
  return child;
}

// Returns the output once `child` has exited. Errors omit the command and its output, which may hold secrets.
absl::StatusOr<std::string> AwaitCredentialProcess(HttpClient& http, pid_t child, const UniqueFd& output) {
  constexpr std::size_t kMaxBytes = 64 << 10;
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(30);
  std::string text(kMaxBytes, '\0');
  std::size_t size = 0;
  absl::Status failure;
  while (failure.ok()) {
    int status = 0;
    const pid_t ended = waitpid(child, &status, WNOHANG);
    if (ended < 0) return absl::ErrnoToStatus(errno, "cannot wait for it");
    const ssize_t count = read(output.get(), text.data() + size, kMaxBytes - size);
    if (count > 0) size += static_cast<std::size_t>(count);
    if (ended == child && status == 0) return text.substr(0, size);
    if (ended == child) {
      return absl::UnknownError(WIFEXITED(status) ? fmt::format("it exited with {}", WEXITSTATUS(status))
                                                  : fmt::format("signal {} ended it", WTERMSIG(status)));
    }
    if (size == kMaxBytes) failure = absl::OutOfRangeError("it printed 64 KiB or more");
    if (std::chrono::steady_clock::now() > deadline)
      failure = absl::DeadlineExceededError("it did not end in 30 s");
    if (!http.Sleep(absl::Milliseconds(10))) failure = absl::CancelledError("cancelled");
  }
  // A command that has changed its user cannot be killed, and must not block the caller.
  const int options = kill(-child, SIGKILL) == 0 ? 0 : WNOHANG;
  while (waitpid(child, nullptr, options) < 0 && errno == EINTR) {
  }
  return failure;
}

}  // namespace

absl::StatusOr<std::string> RunCredentialProcess(HttpClient& http, const std::string& command) {
  std::array<int, 2> ends = {};
  if (pipe2(ends.data(), O_CLOEXEC) != 0) return absl::ErrnoToStatus(errno, "pipe");
  const UniqueFd reader(ends[0]);
  const UniqueFd writer(ends[1]);
  if (fcntl(reader.get(), F_SETFL, O_NONBLOCK) != 0) return absl::ErrnoToStatus(errno, "fcntl");
  CAIRN_ASSIGN_OR_RETURN(const pid_t child, StartCredentialProcess(command, writer));
  return AwaitCredentialProcess(http, child, reader);
}

}  // namespace cairn::kv::recovery::s3
