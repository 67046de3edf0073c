#pragma once

#include <absl/status/status.h>

#include <initializer_list>
#include <string>
#include <string_view>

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

// Each call writes one line, with unprintable bytes escaped. Thread-safe. A message has no final period, and
// its values go into fields.
void LogDebug(std::string_view message, std::initializer_list<LogField> fields = {});
void LogInfo(std::string_view message, std::initializer_list<LogField> fields = {});
void LogWarning(std::string_view message, std::initializer_list<LogField> fields = {});
void LogError(std::string_view message, std::initializer_list<LogField> fields = {});

// Format a line without its time and level. Pure; exposed for tests.
std::string LineAsText(std::string_view message, std::initializer_list<LogField> fields);
std::string FieldsAsJson(std::string_view message, std::initializer_list<LogField> fields);

}  // namespace cairn::kv
