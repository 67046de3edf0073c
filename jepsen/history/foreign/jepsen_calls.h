#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "jepsen/history/foreign/jepsen_events.h"
#include "jepsen/history/operation.h"

namespace cairn::jepsen {

// The model under test. It defines the meaning of the events, but Jepsen's files do not record it.
enum class JepsenModel : std::uint8_t {
  kEtcdRegister,  // Starts empty. A failed CAS found another value; a nil read found none.
  kCasRegister,   // Starts at 0. Failed operations and nil reads are ignored.
  kAppend,        // Keys start as empty strings; get, put, append.
};

// Parses the value of --model.
std::optional<JepsenModel> JepsenModelNamed(std::string_view name);

// Infers the model and the value layout from all events of a history.
class JepsenShape {
 public:
  void Observe(const JepsenEvent& event);

  // Rejects the values of versioned registers, sets and banks, which the models would misread.
  absl::Status CheckValues() const;
  // Returns InvalidArgument if no model fits.
  absl::StatusOr<JepsenModel> model() const;
  // Whether values are the [key value] tuples of jepsen.independent.
  bool has_tuples() const { return tuples_ && needs_key_; }
  // Whether the history lacks invocations.
  bool only_completions() const { return completions_ > 0 && !has_invocations_; }
  std::int64_t completions() const { return completions_; }
  bool is_empty() const { return f_.empty(); }

 private:
  std::set<std::string> f_;  // All :f names.
  bool reads_collections_ = false;
  bool tuples_ = true;      // Every invocation's value is a pair.
  bool needs_key_ = false;  // Some pair can only be a [key value] tuple.
  bool versions_ = false;   // A read or write was invoked with [nil value], alone or in a tuple.
  bool has_invocations_ = false;
  std::int64_t completions_ = 0;
};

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
