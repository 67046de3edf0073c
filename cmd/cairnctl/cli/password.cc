#include "cmd/cairnctl/cli/password.h"

#include <absl/cleanup/cleanup.h>
#include <fmt/format.h>
#include <termios.h>
#include <unistd.h>

#include <array>
#include <csignal>

#include "cmd/cairnctl/cli/exit_code.h"
#include "cmd/cairnctl/cli/line_reader.h"
#include "cmd/cairnctl/output/go_text.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

// Disables terminal echo. Restores it on destruction or on a fatal signal.
class EchoOff {
 public:
  explicit EchoOff(int terminal) {
    descriptor = terminal;
    tcgetattr(descriptor, &saved);
    for (std::size_t i = 0; i < kSignals.size(); ++i) handlers_[i] = std::signal(kSignals[i], OnSignal);
    termios silent = saved;
    silent.c_lflag = (silent.c_lflag & ~tcflag_t{ECHO}) | ECHONL;
    tcsetattr(descriptor, TCSANOW, &silent);
  }
  ~EchoOff() {
    tcsetattr(descriptor, TCSANOW, &saved);
    for (std::size_t i = 0; i < kSignals.size(); ++i) std::signal(kSignals[i], handlers_[i]);
  }
  EchoOff(const EchoOff&) = delete;
  EchoOff& operator=(const EchoOff&) = delete;

 private:
  static void OnSignal(int number) {
    tcsetattr(descriptor, TCSANOW, &saved);
    std::signal(number, SIG_DFL);
    std::raise(number);
  }

  static constexpr std::array kSignals = {SIGINT, SIGQUIT, SIGTERM};
  static inline int descriptor = -1;
  static inline termios saved{};
  std::array<void (*)(int), kSignals.size()> handlers_{};
};

}  // namespace

absl::StatusOr<std::string> ReadPassword(std::string_view prompt, PasswordSource source) {
  if (source == PasswordSource::kNone) return BadArguments("a password is needed; set CAIRNCTL_PASSWORD");
  const bool from_stdin = source == PasswordSource::kStdin || isatty(STDIN_FILENO) != 0;
  std::FILE* const file = from_stdin ? stdin : std::fopen("/dev/tty", "re");
  if (file == nullptr) {
    return BadArguments("failed to ask password: there is no terminal; set CAIRNCTL_PASSWORD or --password");
  }
  const absl::Cleanup close_terminal = [&] {
    if (!from_stdin) std::fclose(file);
  };
  std::clearerr(file);  // A value typed before the password ended with Ctrl-D.
  std::optional<EchoOff> echo_off;
  if (isatty(fileno(file)) != 0) {
    echo_off.emplace(fileno(file));
    std::fputs(Printable(prompt).c_str(), stderr);
  }
  InputLineReader reader(file, InputLineReader::Mode::kText, kMaxPasswordLineBytes);
  std::optional<std::string> line = reader.Next();
  if (line.has_value()) return *std::move(line);
  return BadArguments(
      fmt::format("failed to ask password: {}", reader.status().ok() ? "EOF" : MessageOf(reader.status())));
}

absl::StatusOr<UserPassword> ResolveCredentials(UserPassword flags, PasswordSource source,
                                                std::string_view prompt) {
  if (flags.user.empty()) return UserPassword{};
  const std::size_t colon = flags.user.find(':');
  if (flags.password.empty() && colon != std::string::npos) {
    flags.password = flags.user.substr(colon + 1);
    flags.user.resize(colon);
  } else if (flags.password.empty()) {
    CAIRN_ASSIGN_OR_RETURN(flags.password, ReadPassword(prompt, source));
  }
  if (flags.user.empty()) return BadArguments("empty user name is not allowed");
  return flags;
}

}  // namespace cairn::ctl
