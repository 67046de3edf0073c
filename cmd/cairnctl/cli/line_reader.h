#pragma once

#include <absl/status/statusor.h>

#include <chrono>
#include <cstdint>
#include <cstdio>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace cairn::ctl {

// Reads text lines: drops byte order marks and the CR of CRLF, and rejects UTF-16 and a CR within a line.
// Errors name the line but never quote it, because it may be a password.
class InputLineReader {
 public:
  enum class Mode { kText, kRaw };  // kRaw: every byte but LF is data.

  // `file` must outlive it.
  explicit InputLineReader(std::FILE* file, Mode mode = Mode::kText) : file_(file), mode_(mode) {}

  // Next() calls `on_pause` before it waits for input that has paused. If that returns false, Next() returns
  // nullopt without an error.
  void OnPause(std::function<bool()> on_pause) { on_pause_ = std::move(on_pause); }

  // Whether Next() can read a byte, or the end of the input, within `wait`.
  [[nodiscard]] bool HasInput(std::chrono::milliseconds wait = {}) const;

  // Returns a line without its line break, or nullopt at the end or after an error; see status().
  std::optional<std::string> Next();
  // Like Next(), but drops an unterminated last line as truncated.
  std::optional<std::string> NextComplete();

  const absl::Status& status() const { return status_; }
  std::uint64_t number() const { return number_; }  // The last line's number, counted from 1.

 private:
  std::nullopt_t Fail(std::string_view cause);

  std::FILE* const file_;
  const Mode mode_;
  std::function<bool()> on_pause_;
  std::uint64_t number_ = 0;
  absl::Status status_;
};

}  // namespace cairn::ctl
