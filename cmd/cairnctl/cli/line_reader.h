#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <cstdio>
#include <optional>
#include <string>
#include <string_view>

#include "cmd/cairnctl/cli/input_limits.h"

namespace cairn::ctl {

// Reads text lines: drops byte order marks and the CR of CRLF, and rejects a NUL or a CR within a line.
// Errors name the line but never quote it, because it may be a password.
class InputLineReader {
 public:
  enum class Mode { kText, kRaw };  // kRaw: every byte but LF is data.

  // `file` must outlive it. REQUIRES: `max_line_bytes` is a whole number of KiB.
  explicit InputLineReader(std::FILE* file, Mode mode = Mode::kText,
                           std::size_t max_line_bytes = kMaxRequestInputBytes)
      : file_(file), mode_(mode), max_line_bytes_(max_line_bytes) {}

  // Returns a line without its line break, or nullopt at the end or after an error; see status().
  std::optional<std::string> Next();
  // Like Next(), but drops an unterminated last line as truncated.
  std::optional<std::string> NextComplete();

  [[nodiscard]] bool HasInput(int wait_ms) const;  // Or its end.
  const absl::Status& status() const { return status_; }
  std::uint64_t number() const { return number_; }  // The last line's number, counted from 1.

 private:
  std::nullopt_t Fail(std::string_view cause);

  std::FILE* const file_;
  const Mode mode_;
  const std::size_t max_line_bytes_;
  std::uint64_t number_ = 0;
  absl::Status status_;
};

}  // namespace cairn::ctl
