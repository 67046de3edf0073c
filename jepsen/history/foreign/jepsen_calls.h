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

// A call and its answer.
struct JepsenCall {
  std::uint32_t process = 0;
  Nanoseconds start = 0;
  std::optional<Nanoseconds> end = {};  // None: it never ended.
  Outcome outcome = Outcome::kUnknown;
  bool error = false;  // The answer is a reason.
  std::string f = {};
  std::string key = {};  // Empty: there is only one.
  EdnValue asked = {};
  EdnValue answered = {};
};

// Finds the call that each answer belongs to. The order of events counts; their times are for people.
class JepsenCalls {
 public:
  // `shape` is that of the whole history.
  explicit JepsenCalls(const JepsenShape& shape) : shape_(shape) {}

  // The call that the event ends, if it does. Refused: an answer without a call, a second call of a busy
  // process.
  absl::StatusOr<std::optional<JepsenCall>> Add(JepsenEvent event);

  // Those that nobody answered.
  std::vector<JepsenCall> Open() &&;

 private:
  JepsenShape shape_;
  Nanoseconds time_ = 0;
  std::map<std::uint32_t, JepsenCall> open_;  // By process.
};

}  // namespace cairn::jepsen
