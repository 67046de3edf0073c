#pragma once

#include <array>
#include <csignal>

namespace cairn::ctl {

// Delays a signal that would end the process until this object is destroyed, so that a step can clean up. A
// second one ends it at once. Unlike InterruptHandler, it leaves the rest of a command, such as a prompt,
// interruptible. REQUIRES: only one exists at a time.
class DeferredSignals {
 public:
  DeferredSignals();
  ~DeferredSignals();
  DeferredSignals(const DeferredSignals&) = delete;
  DeferredSignals& operator=(const DeferredSignals&) = delete;

  static bool pending();

 private:
  static constexpr std::array kSignals = {SIGINT, SIGTERM, SIGHUP, SIGPIPE};
  std::array<struct sigaction, kSignals.size()> previous_{};
};

}  // namespace cairn::ctl
