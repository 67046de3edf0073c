#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <cstdio>
#include <string>
#include <string_view>

namespace cairn::ctl {

// Splits a file of JSON into names and values, so that its caller holds one value at a time, whatever the
// size of the objects and arrays around it. The JSON library validates values and decodes escapes. No error
// quotes a value, which may be a secret.
class JsonScanner {
 public:
  explicit JsonScanner(std::FILE* file) : file_(file), next_(Read()) {}  // `file` must outlive it.

  // The next byte after white space, or EOF.
  int Peek();
  // Consumes one byte, without skipping white space.
  int Take();
  bool TakeIf(char wanted);
  absl::Status Expect(char wanted);

  // Consumes a field's name and its colon.
  absl::StatusOr<std::string> TakeName();
  // REQUIRES: Peek() is a quotation mark.
  absl::StatusOr<std::string> TakeString();
  // The text of any value.
  absl::StatusOr<std::string> TakeValue();

  // The error for a place where only `wanted` may stand.
  absl::Status Unexpected(std::string_view wanted);

  [[nodiscard]] std::uint64_t line() const { return line_; }
  [[nodiscard]] std::uint64_t bytes_read() const { return bytes_read_; }
  [[nodiscard]] bool failed() const { return std::ferror(file_) != 0; }

 private:
  int Read();
  // Appends some of the next bytes of a string that need no attention.
  void AppendPlainRun(std::string& text);
  // Appends a string with its quotation marks.
  absl::Status AppendString(std::string& text);

  std::FILE* const file_;
  int next_;
  std::uint64_t line_ = 1;
  std::uint64_t bytes_read_ = 0;
};

}  // namespace cairn::ctl
