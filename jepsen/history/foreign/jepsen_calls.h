#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "jepsen/history/foreign/jepsen_event.h"
#include "jepsen/history/foreign/jepsen_shape.h"
#include "jepsen/history/operation.h"

namespace cairn::jepsen {

// An invocation paired with its completion.
struct JepsenCall {
  std::uint32_t process = 0;
  Nanoseconds start = 0;
  std::optional<Nanoseconds> end = {};  // Unset if it never completed.
  CallOutcome outcome = CallOutcome::kUnknown;
  bool error = false;  // The completion carries an error.
  std::string f = {};
  std::string key = {};  // Empty in a single-key history.
  EdnValue argument = {};
  EdnValue result = {};
};

// Pairs invocations with completions. File order defines real-time order; timestamps are only for display.
class JepsenCalls {
 public:
  // `shape` must cover the whole history.
  explicit JepsenCalls(const JepsenShape& shape) : shape_(shape) {}

  // Returns the call that `event` completes, if any. Rejects a completion without an invocation, and
  // overlapping invocations of one process.
  absl::StatusOr<std::optional<JepsenCall>> Add(JepsenEvent event);

  // The calls that never completed.
  std::vector<JepsenCall> TakePending() &&;

 private:
  JepsenShape shape_;
  Nanoseconds time_ = 0;
  std::map<std::uint32_t, JepsenCall> open_;  // By process.
};

}  // namespace cairn::jepsen
