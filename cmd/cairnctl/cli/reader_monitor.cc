#include "cmd/cairnctl/cli/reader_monitor.h"

#include <poll.h>
#include <sys/eventfd.h>
#include <sys/stat.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <tuple>

#include "cmd/cairnctl/cli/exit_code.h"

namespace cairn::ctl {

void ExitOnBrokenPipe() {
  std::ignore = std::raise(SIGPIPE);
  std::fputs("Error: cannot write to standard output: its reader has gone\n", stderr);
  std::_Exit(kError);  // Other threads are still in their calls.
}

ReaderMonitor::ReaderMonitor(std::function<void()> on_gone) {
  struct stat output{};
  // Some shells, and Node.js, connect their children by sockets.
  if (fstat(STDOUT_FILENO, &output) != 0 || !(S_ISFIFO(output.st_mode) || S_ISSOCK(output.st_mode))) return;
  wake_.reset(eventfd(0, EFD_CLOEXEC));
  if (!wake_.valid()) return;  // The next write still notices.
  thread_ = Thread("ctl-reader", [this, notify = std::move(on_gone)](const std::stop_token& stop) {
    const std::stop_callback wake(stop, [this] { eventfd_write(wake_.get(), 1); });
    // poll() reports an error or a hangup without being asked.
    std::array<pollfd, 2> events = {{{.fd = STDOUT_FILENO, .events = 0, .revents = 0},
                                     {.fd = wake_.get(), .events = POLLIN, .revents = 0}}};
    while (poll(events.data(), events.size(), -1) < 0 && errno == EINTR) continue;
    if (events[0].revents != 0 && !stop.stop_requested()) notify();
  });
}

}  // namespace cairn::ctl
