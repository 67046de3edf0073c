#include "cmd/cairnctl/cli/group_witness.h"

#include <fcntl.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <string>
#include <thread>

namespace cairn::ctl {
namespace {

// systemd and timeout(1) signal the main process first, and the others just after it.
constexpr std::chrono::milliseconds kSpread{200};

}  // namespace

GroupWitness::GroupWitness() {
  std::array<int, 2> ends{};
  if (pipe2(ends.data(), O_CLOEXEC) != 0) return;
  const UniqueFd output(ends[0]);
  input_.reset(ends[1]);
  posix_spawn_file_actions_t files;
  posix_spawn_file_actions_init(&files);
  posix_spawn_file_actions_adddup2(&files, output.get(), STDIN_FILENO);
  for (const int stream : {STDOUT_FILENO, STDERR_FILENO})
    posix_spawn_file_actions_addopen(&files, stream, "/dev/null", O_WRONLY, 0);
  sigset_t others;
  sigfillset(&others);
  sigdelset(&others, SIGTERM);
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  posix_spawnattr_setsigmask(&attributes, &others);
  posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK);
  std::string program = "cat";
  const std::array<char*, 2> arguments = {program.data(), nullptr};
  if (posix_spawnp(&pid_, program.c_str(), &files, &attributes, arguments.data(), environ) != 0) pid_ = 0;
  posix_spawnattr_destroy(&attributes);
  posix_spawn_file_actions_destroy(&files);
}

GroupWitness::~GroupWitness() {
  if (pid_ == 0) return;
  kill(pid_, SIGKILL);
  while (waitpid(pid_, nullptr, 0) < 0 && errno == EINTR) continue;
}

bool GroupWitness::GroupGotIt() {
  const auto arrived = std::chrono::steady_clock::now();
  while (pid_ != 0 && std::chrono::steady_clock::now() < arrived + kSpread) {
    int status = 0;
    const pid_t ended = waitpid(pid_, &status, WNOHANG);
    if (ended == 0) {
      std::this_thread::sleep_for(std::chrono::milliseconds(1));
      continue;
    }
    pid_ = 0;
    if (ended > 0 && WIFSIGNALED(status) && WTERMSIG(status) == SIGTERM)
      died_at_ = std::chrono::steady_clock::now();
  }
  return died_at_ && arrived < *died_at_ + kSpread;
}

}  // namespace cairn::ctl
