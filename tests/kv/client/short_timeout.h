#pragma once

#include <chrono>

namespace cairn::kv::client::testing {

// For a test that waits on a timeout or TTL which must not expire during its earlier steps. `run` returns
// false if it did, as after a stalled thread, and is then repeated once with a time that outlasts stalls.
template <typename Duration, typename Run>
[[nodiscard]] bool WithShortTimeout(Duration timeout, const Run& run) {
  return run(timeout) || run(Duration(std::chrono::seconds(6)));
}

}  // namespace cairn::kv::client::testing
