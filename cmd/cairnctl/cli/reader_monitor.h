#pragma once

#include <functional>

#include "raft/base/unique_fd.h"
#include "raft/thread/thread.h"

namespace cairn::ctl {

// Ends the process as a write to a pipe without a reader would: by SIGPIPE, or with an error if that signal
// is ignored. Any thread.
[[noreturn]] void ExitOnBrokenPipe();

// Notices that the reader of standard output has gone, for a command that may not write again for a long
// time, as in `watch | head -1`. Create it after an InterruptHandler.
class ReaderMonitor {
 public:
  // `on_gone` is called at most once, on the monitor's thread.
  explicit ReaderMonitor(std::function<void()> on_gone = ExitOnBrokenPipe);

 private:
  UniqueFd wake_;
  Thread thread_;  // Declared last, because it uses the other field.
};

}  // namespace cairn::ctl
