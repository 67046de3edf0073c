#pragma once

#include <absl/status/status.h>
#include <absl/synchronization/mutex.h>

#include <chrono>
#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>
#include <utility>

#include "kv/config/settings.h"

namespace cairn::kv {

// A field of a structured log line: `key=value` after the message in text, a separate property in JSON.
struct LogField {
  std::string_view key;
  std::string value;
};

// Configures cairnd's logging; until then lines go to standard output as text. InvalidArgument: a file cannot
// be opened. Call before starting threads that log.
absl::Status SetUpLog(const LogSettings& settings);
// Opens the outputs again, after a file was moved away. On an error the old ones stay. Thread-safe.
absl::Status ReopenLog(const LogSettings& settings);

// Waits for the lines that were logged so far. exit() does that by itself. Thread-safe.
void FlushLog(std::chrono::milliseconds timeout = std::chrono::seconds(2));

// Each call queues one line, with unprintable bytes escaped, and waits for no output. Thread-safe. A message
// has no final period, and its values go into fields.
void LogDebug(std::string_view message, std::initializer_list<LogField> fields = {});
void LogInfo(std::string_view message, std::initializer_list<LogField> fields = {});
void LogWarning(std::string_view message, std::initializer_list<LogField> fields = {});
void LogError(std::string_view message, std::initializer_list<LogField> fields = {});

// Writes whole lines to an output that is named as in LogSettings, and removes what it has written from
// `lines`. A file is private, and is opened for each call, so that renaming rotates it. Blocks; thread-safe.
absl::Status WriteLines(const std::string& output, std::string_view& lines);

// Format a line without its time and level. Pure; exposed for tests.
std::string LineAsText(std::string_view message, std::initializer_list<LogField> fields);
std::string FieldsAsJson(std::string_view message, std::initializer_list<LogField> fields);

// A rate-limited warning, for events that remote parties can trigger. At most kBurst lines are logged per
// kWindow; the next line counts those that were dropped. Thread-safe.
class LimitedWarning {
 public:
  using Clock = std::chrono::steady_clock;
  static constexpr int kBurst = 5;
  static constexpr std::chrono::seconds kWindow{30};

  explicit LimitedWarning(std::string message) : message_(std::move(message)) {}

  void Log(const std::string& cause, Clock::time_point now = Clock::now());

 private:
  const std::string message_;
  absl::Mutex mu_;
  Clock::time_point window_end_ ABSL_GUARDED_BY(mu_);
  int logged_ ABSL_GUARDED_BY(mu_) = 0;
  std::uint64_t suppressed_ ABSL_GUARDED_BY(mu_) = 0;
};

}  // namespace cairn::kv
