#include "jepsen/cluster/interrupt.h"

#include <algorithm>
#include <csignal>
#include <thread>

namespace cairn::jepsen {

using std::chrono::milliseconds;

std::atomic<bool> interrupted = false;

void InterruptOnSignals() {
  for (const int number : {SIGINT, SIGTERM}) std::signal(number, [](int) { interrupted = true; });
}

bool Pause(milliseconds time) {
  const auto end = std::chrono::steady_clock::now() + time;
  while (!interrupted && std::chrono::steady_clock::now() < end) {
    const auto left = std::chrono::duration_cast<milliseconds>(end - std::chrono::steady_clock::now());
    std::this_thread::sleep_for(std::clamp(left, milliseconds(1), milliseconds(50)));
  }
  return !interrupted;
}

bool PollUntil(milliseconds timeout, absl::FunctionRef<bool()> condition) {
  const auto end = std::chrono::steady_clock::now() + timeout;
  while (!condition()) {
    if (std::chrono::steady_clock::now() > end || !Pause(milliseconds(2))) return false;
  }
  return true;
}

}  // namespace cairn::jepsen
