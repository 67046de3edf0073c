#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <cstdint>
#include <string>
#include <string_view>

namespace cairn {

// A DataLoss status for corrupt stored bytes, with their location. Callers repair the data and never guess
// it.
absl::Status Corruption(std::string_view file, std::uint64_t offset, std::string_view what);

// Whether `status` was made by Corruption().
bool IsCorruption(const absl::Status& status);

// The message as a std::string_view. Debian's absl::string_view is a distinct type that fmt does not accept.
inline std::string_view MessageOf(const absl::Status& status) {
  return {status.message().data(), status.message().size()};
}

// The same status with "context: " before its message; OK stays OK.
absl::Status Annotate(const absl::Status& status, std::string_view context);

}  // namespace cairn

// A declaration cannot be parenthesized.
// NOLINTBEGIN(bugprone-macro-parentheses)
#define CAIRN_CONCAT_INNER_(a, b) a##b
#define CAIRN_CONCAT_(a, b) CAIRN_CONCAT_INNER_(a, b)

// Returns the status of `expression` unless it is OK.
#define CAIRN_RETURN_IF_ERROR(expression)                                   \
  do {                                                                      \
    if (::absl::Status cairn_status_ = (expression); !cairn_status_.ok()) { \
      return cairn_status_;                                                 \
    }                                                                       \
  } while (false)

#define CAIRN_ASSIGN_OR_RETURN_(result, declaration, expression) \
  auto result = (expression);                                    \
  if (!result.ok()) return std::move(result).status();           \
  declaration = *std::move(result)

// CAIRN_ASSIGN_OR_RETURN(File file, directory.Open(name)) declares `file`, or returns the error.
#define CAIRN_ASSIGN_OR_RETURN(declaration, expression) \
  CAIRN_ASSIGN_OR_RETURN_(CAIRN_CONCAT_(cairn_result_, __LINE__), declaration, expression)
// NOLINTEND(bugprone-macro-parentheses)
