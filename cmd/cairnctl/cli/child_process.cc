#include "cmd/cairnctl/cli/child_process.h"

#include <absl/strings/str_split.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cctype>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <string_view>

#include "cmd/cairnctl/output/go_text.h"
#include "raft/base/errno_text.h"
#include "raft/base/status.h"
#include "raft/base/unique_fd.h"

namespace cairn::ctl {
namespace {

std::string SmallLetters(std::string text) {
  for (char& c : text) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  return text;
}

std::vector<char*> Pointers(std::vector<std::string>& strings) {
  std::vector<char*> pointers;
  for (std::string& string : strings) pointers.push_back(string.data());
  pointers.push_back(nullptr);
  return pointers;
}

std::string_view NameOf(std::string_view variable) { return variable.substr(0, variable.find('=')); }

std::vector<std::string> EnvironmentWith(const std::vector<std::string>& variables) {
  std::vector<std::string> all = variables;
  for (char** variable = environ; *variable != nullptr; ++variable) {
    const bool replaced = std::any_of(variables.begin(), variables.end(), [&](const std::string& mine) {
      return NameOf(mine) == NameOf(*variable);
    });
    if (!replaced) all.emplace_back(*variable);
  }
  return all;
}

// What posix_spawn() is to do in the child.
class SpawnSetup {
 public:
  SpawnSetup() {
    posix_spawn_file_actions_init(&actions_);
    posix_spawn_file_actions_addopen(&actions_, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
    posix_spawnattr_init(&attributes_);
    // We may wait for these signals ourselves (interrupt.h); the child is to die of them as ever.
    sigset_t mask;
    pthread_sigmask(SIG_SETMASK, nullptr, &mask);
    sigdelset(&mask, SIGINT);
    sigdelset(&mask, SIGTERM);
    posix_spawnattr_setsigmask(&attributes_, &mask);
    posix_spawnattr_setflags(&attributes_, POSIX_SPAWN_SETSIGMASK);
  }
  ~SpawnSetup() {
    posix_spawn_file_actions_destroy(&actions_);
    posix_spawnattr_destroy(&attributes_);
  }
  SpawnSetup(const SpawnSetup&) = delete;
  SpawnSetup& operator=(const SpawnSetup&) = delete;

  void Detach(int output) {
    posix_spawn_file_actions_adddup2(&actions_, output, STDOUT_FILENO);
    posix_spawn_file_actions_adddup2(&actions_, output, STDERR_FILENO);
    posix_spawnattr_setflags(&attributes_, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSID);
  }

  const posix_spawn_file_actions_t* actions() const { return &actions_; }
  const posix_spawnattr_t* attributes() const { return &attributes_; }

 private:
  posix_spawn_file_actions_t actions_;
  posix_spawnattr_t attributes_;
};

bool ProgramExists(const std::string& program) {
  if (program.find('/') != std::string::npos) return access(program.c_str(), F_OK) == 0;
  const char* const path = std::getenv("PATH");  // NOLINT(concurrency-mt-unsafe): no thread changes it.
  const std::vector<std::string> directories = absl::StrSplit(path == nullptr ? "" : path, ':');
  return !program.empty() && std::ranges::any_of(directories, [&](const std::string& directory) {
    return access((std::filesystem::path(directory) / program).c_str(), F_OK) == 0;
  });
}

std::string NotStarted(const std::string& program, const std::vector<std::string>& variables, int error) {
  const bool exists = ProgramExists(program);
  if (!exists && program.find('/') == std::string::npos && (error == ENOENT || error == EACCES)) {
    return fmt::format("exec: {}: executable file not found in $PATH", Quoted(program));
  }
  std::string text = fmt::format("fork/exec {}: {}", program, SmallLetters(strerrordesc_np(error)));
  if (exists && error == ENOENT) text += ": its interpreter is missing; check its #! line and line endings";
  if (error != E2BIG) return text;
  const auto limit = static_cast<std::size_t>(32 * sysconf(_SC_PAGESIZE));  // MAX_ARG_STRLEN in execve(2).
  for (const std::string& variable : variables) {
    if (variable.size() < limit) continue;
    text += fmt::format(": {} is too large for an environment variable ({} bytes; the system allows {})",
                        NameOf(variable), variable.size(), limit - 1);
  }
  return text;
}

ChildEnd EndOf(int status) {
  if (WIFSIGNALED(status)) {
    const int signal = WTERMSIG(status);
    const char* known = sigdescr_np(signal);  // Null for those without a name.
    return {.code = 128 + signal,
            .text = fmt::format("signal: {}{}",
                                known == nullptr ? fmt::format("signal {}", signal) : SmallLetters(known),
                                WCOREDUMP(status) ? " (core dumped)" : "")};
  }
  const int code = WEXITSTATUS(status);
  return {.code = code, .text = code == 0 ? "" : fmt::format("exit status {}", code)};
}

absl::StatusOr<pid_t> SpawnChild(std::vector<std::string> command, const std::vector<std::string>& variables,
                                 const SpawnSetup& setup) {
  std::vector<std::string> environment = EnvironmentWith(variables);
  pid_t pid = 0;
  const int error = posix_spawnp(&pid, command[0].c_str(), setup.actions(), setup.attributes(),
                                 Pointers(command).data(), Pointers(environment).data());
  if (error != 0) return absl::UnknownError(NotStarted(command[0], variables, error));
  return pid;
}

}  // namespace

absl::StatusOr<pid_t> StartDetached(const std::vector<std::string>& command, const std::string& log) {
  const UniqueFd output(open(log.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644));
  if (!output.valid())
    return absl::UnavailableError(fmt::format("cannot write {}: {}", log, ErrnoText(errno)));
  SpawnSetup setup;
  setup.Detach(output.get());
  return SpawnChild(command, {}, setup);
}

absl::StatusOr<ChildEnd> RunChild(const std::vector<std::string>& command,
                                  const std::vector<std::string>& variables) {
  CAIRN_ASSIGN_OR_RETURN(const pid_t pid, SpawnChild(command, variables, SpawnSetup()));
  int status = 0;
  while (waitpid(pid, &status, 0) < 0) {
    if (errno != EINTR) return absl::UnknownError("waiting for the process failed");
  }
  return EndOf(status);
}

}  // namespace cairn::ctl
