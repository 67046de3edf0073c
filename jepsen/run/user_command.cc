#include "jepsen/run/user_command.h"

#include <absl/strings/numbers.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <termios.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <thread>

#include "jepsen/history/printable.h"
#include "raft/base/status.h"
#include "raft/json/json.h"

namespace cairn::jepsen {
namespace {

constexpr std::size_t kMaxOutputLineBytes = 4096;  // A longer line is split.
constexpr int kExitPollMs = 20;
constexpr std::chrono::seconds kCommandStopTimeout{30};
// What a command has written before its exit takes less time to read. A child of it may write on.
constexpr Nanoseconds kDrainTime = 1'000'000'000;

// Not only its process group: timeout(1) and many test runners begin groups of their own.
void SignalSession(pid_t leader, int signal) {
  kill(leader, signal);  // First, or it might take the end of a child for the end of its work.
  std::error_code error;
  for (std::filesystem::directory_iterator entry("/proc", error), end; !error && entry != end;
       entry.increment(error)) {
    pid_t pid = 0;
    if (absl::SimpleAtoi(entry->path().filename().string(), &pid) && pid != leader && getsid(pid) == leader)
      kill(pid, signal);
  }
}

// Leaves the process a zombie, so that its number still names its session.
bool HasExited(pid_t pid) {
  siginfo_t info{};
  return waitid(P_PID, static_cast<id_t>(pid), &info, WEXITED | WNOHANG | WNOWAIT) != 0 || info.si_pid != 0;
}

}  // namespace

UserCommand::UserCommand(ProcessOptions options, UniqueFd terminal, const Recorder& recorder,
                         const std::string& path)
    : recorder_(recorder), terminal_(std::move(terminal)), file_(path), process_(std::move(options)) {}

absl::StatusOr<std::unique_ptr<UserCommand>> UserCommand::Start(const std::vector<std::string>& command,
                                                                std::vector<std::string> variables,
                                                                const Recorder& recorder,
                                                                const std::string& path) {
  constexpr int kFlags = O_RDWR | O_NOCTTY | O_CLOEXEC;
  UniqueFd ours(posix_openpt(kFlags));
  const UniqueFd theirs(ours.valid() && unlockpt(ours.get()) == 0 ? ioctl(ours.get(), TIOCGPTPEER, kFlags)
                                                                  : -1);
  termios settings{};
  if (!theirs.valid() || tcgetattr(theirs.get(), &settings) != 0)
    return absl::ErrnoToStatus(errno, "cannot open a terminal for the command");
  cfmakeraw(&settings);
  tcsetattr(theirs.get(), TCSANOW, &settings);
  variables.append_range(std::array{"TERM=dumb", "NO_COLOR=1", "PAGER=cat"});
  auto made = std::make_unique<UserCommand>(
      ProcessOptions{.command = command, .environment = std::move(variables), .terminal = theirs.get()},
      std::move(ours), recorder, path);
  CAIRN_RETURN_IF_ERROR(made->process_.Start());
  made->thread_ =
      Thread("torture-command", [self = made.get(), pid = made->process_.pid()](const std::stop_token& stop) {
        self->CopyOutput(pid, stop);
      });
  return made;
}

void UserCommand::CopyOutput(pid_t pid, const std::stop_token& stop) {
  std::string line;
  std::array<char, 4096> buffer{};
  for (bool has_more = true; has_more;) {
    if (!has_ended() && HasExited(pid)) ended_at_ = recorder_.Now();
    pollfd event{.fd = terminal_.get(), .events = POLLIN, .revents = 0};
    const ssize_t size =
        poll(&event, 1, kExitPollMs) > 0 ? read(terminal_.get(), buffer.data(), buffer.size()) : 0;
    if (size < 0)
      SleepUnlessStopped(stop, std::chrono::milliseconds(kExitPollMs));  // It has closed its output.
    for (const char byte : std::string_view(buffer.data(), size > 0 ? static_cast<std::size_t>(size) : 0)) {
      if (byte != '\n' && byte != '\r') line += byte;
      if (byte == '\n' || line.size() >= kMaxOutputLineBytes) WriteLine(std::exchange(line, ""));
    }
    file_.flush();
    has_more = has_ended() ? size > 0 && recorder_.Now() < ended_at_ + kDrainTime : !stop.stop_requested();
  }
  if (!line.empty()) WriteLine(line);
}

void UserCommand::WriteLine(std::string_view text) {
  ++lines_;
  file_ << DumpJson(nlohmann::ordered_json{{"time", recorder_.Now()}, {"text", text}}) << '\n';
  // On a terminal, it replaces the line of progress.
  fmt::print(stderr, "{}| {}\n", isatty(STDERR_FILENO) == 1 ? "\r\033[K" : "", Printable(text));
}

absl::StatusOr<std::string> UserCommand::Finish() {
  const bool is_stopped = !has_ended();
  if (is_stopped) SignalSession(process_.pid(), SIGTERM);
  const auto deadline = std::chrono::steady_clock::now() + kCommandStopTimeout;
  while (!has_ended() && std::chrono::steady_clock::now() < deadline)
    std::this_thread::sleep_for(std::chrono::milliseconds(kExitPollMs));
  const bool hangs = !has_ended();
  SignalSession(process_.pid(), SIGKILL);
  while (!has_ended()) std::this_thread::sleep_for(std::chrono::milliseconds(kExitPollMs));
  thread_.Stop();
  file_.close();
  const ExitStatus end = process_.Wait({});
  const std::string when = fmt::format("after {:.1f} s", static_cast<double>(ended_at_) / 1e9);
  if (hangs) {
    return absl::InternalError(
        fmt::format("it did not exit within {} s of SIGTERM", kCommandStopTimeout.count()));
  }
  // A shell and a JVM report a signal in their exit code.
  if (is_stopped && (end.graceful() || end.ExitedWith(128 + SIGTERM)))
    return fmt::format("it was stopped with SIGTERM {}, without having failed", when);
  std::string how = fmt::format("it {} {}", end.description(), when);
  if (end.ExitedWith(0)) return how;
  return absl::InternalError(how);
}

}  // namespace cairn::jepsen
