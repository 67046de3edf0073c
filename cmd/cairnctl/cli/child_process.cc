#include "cmd/cairnctl/cli/child_process.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_split.h>
#include <fmt/format.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <filesystem>

#include "cmd/cairnctl/output/go_text.h"
#include "jepsen/cluster/process.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

bool ProgramExists(const std::string& program) {
  if (program.contains('/')) return access(program.c_str(), F_OK) == 0;
  const char* const path = std::getenv("PATH");  // NOLINT(concurrency-mt-unsafe): no thread changes it.
  const std::vector<std::string> directories = absl::StrSplit(path == nullptr ? "" : path, ':');
  return !program.empty() && std::ranges::any_of(directories, [&](const std::string& directory) {
    return access((std::filesystem::path(directory) / program).c_str(), F_OK) == 0;
  });
}

std::string StartErrorText(const std::string& program, const std::vector<std::string>& variables, int error) {
  const bool exists = ProgramExists(program);
  if (!exists && !program.contains('/') && (error == ENOENT || error == EACCES)) {
    return fmt::format("exec: {}: executable file not found in $PATH", Quoted(program));
  }
  std::string text = fmt::format("fork/exec {}: {}", program, absl::AsciiStrToLower(strerrordesc_np(error)));
  if (exists && error == ENOENT) text += ": its interpreter is missing; check its #! line and line endings";
  if (error != E2BIG) return text;
  const auto limit = static_cast<std::size_t>(32 * sysconf(_SC_PAGESIZE));  // MAX_ARG_STRLEN in execve(2).
  for (const std::string& variable : variables) {
    if (variable.size() < limit) continue;
    text += fmt::format(": {} is too large for an environment variable ({} bytes; the system allows {})",
                        variable.substr(0, variable.find('=')), variable.size(), limit - 1);
  }
  return text;
}

absl::Status StartChild(jepsen::Process& child) {
  absl::Status status = child.Start();
  if (child.spawn_errno() == 0) return status;
  const jepsen::ProcessOptions& options = child.options();
  return StartError(options.command[0], options.environment, child.spawn_errno());
}

}  // namespace

ChildExit ToChildExit(int status) {
  if (WIFSIGNALED(status)) {
    const int signal = WTERMSIG(status);
    const char* known = sigdescr_np(signal);  // Null for unnamed signals.
    return {.code = 128 + signal,
            .signal = signal,
            .text = fmt::format(
                "signal: {}{}",
                known == nullptr ? fmt::format("signal {}", signal) : absl::AsciiStrToLower(known),
                WCOREDUMP(status) ? " (core dumped)" : "")};
  }
  const int code = WEXITSTATUS(status);
  return {.code = code, .signal = 0, .text = code == 0 ? "" : fmt::format("exit status {}", code)};
}

absl::Status StartError(const std::string& program, const std::vector<std::string>& variables, int error) {
  return absl::UnknownError(StartErrorText(program, variables, error));
}

absl::StatusOr<ChildExit> RunChild(const std::vector<std::string>& command,
                                   const std::vector<std::string>& variables) {
  jepsen::Process child(
      {.command = command, .environment = variables, .mode = jepsen::ProcessMode::kForeground});
  CAIRN_RETURN_IF_ERROR(StartChild(child));
  const std::optional<jepsen::ExitStatus> end = child.Join();
  if (!end) return absl::UnknownError("waiting for the process failed");
  return ToChildExit(end->status);
}

}  // namespace cairn::ctl
