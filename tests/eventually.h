#pragma once

#include <absl/functional/function_ref.h>

#include <chrono>
#include <thread>

namespace cairn {

// For what another thread does without telling anybody. True as soon as it holds; false if it does not in
// time.
[[nodiscard]] inline bool Eventually(absl::FunctionRef<bool()> holds,
                                     std::chrono::seconds timeout = std::chrono::seconds(20)) {
  const auto deadline = std::chrono::steady_clock::now() + timeout;
  while (!holds()) {
    if (std::chrono::steady_clock::now() >= deadline) return false;
    std::this_thread::yield();
  }
  return true;
}

}  // namespace cairn
