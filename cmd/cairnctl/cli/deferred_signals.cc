#include "cmd/cairnctl/cli/deferred_signals.h"

#include <atomic>
#include <tuple>

namespace cairn::ctl {
namespace {

std::atomic<int> deferred_signal = 0;

}  // namespace

DeferredSignals::DeferredSignals() {
  struct sigaction defer{};
  defer.sa_handler = [](int number) { deferred_signal = number; };
  defer.sa_flags = static_cast<int>(SA_RESTART | SA_RESETHAND);
  for (std::size_t i = 0; i < kSignals.size(); ++i) {
    sigaction(kSignals[i], nullptr, &previous_[i]);
    if (previous_[i].sa_handler == SIG_DFL) sigaction(kSignals[i], &defer, nullptr);
  }
}

DeferredSignals::~DeferredSignals() {
  for (std::size_t i = 0; i < kSignals.size(); ++i) sigaction(kSignals[i], &previous_[i], nullptr);
  if (pending()) std::ignore = std::raise(deferred_signal);
}

bool DeferredSignals::pending() { return deferred_signal != 0; }

}  // namespace cairn::ctl
