#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <cstddef>
#include <fstream>
#include <string>
#include <string_view>

namespace cairn::jepsen {

// A buffered line reader. Lines end with LF, CRLF or CR; byte order marks are dropped. A UTF-16 or compressed
// file is an error.
class FileLineReader {
 public:
  static absl::StatusOr<FileLineReader> Open(const std::string& path);

  // Advances to the next line. Returns false at the end of the file or on an error (see status()).
  bool NextVerbatim();
  // The same, but skips blank lines and strips the white space around a line.
  bool Next();

  std::string_view line() const { return line_; }  // No line ending; valid until the next call.
  std::size_t number() const { return number_; }   // From 1.
  const std::string& path() const { return path_; }
  const absl::Status& status() const { return status_; }

  // "history.jsonl, line 17: " and the reason.
  absl::Status ErrorHere(std::string_view reason) const;

 private:
  explicit FileLineReader(const std::string& path) : file_(path, std::ios::binary), path_(path) {}

  // Replaces the buffer with the next whole lines. Returns false at EOF or on an error.
  bool Refill();

  std::ifstream file_;
  std::string path_;
  std::string buffer_;
  std::size_t at_ = 0;  // Offset of the next line in buffer_.
  std::string_view line_;
  std::size_t number_ = 0;
  absl::Status status_;
};

// Reads a whole file, with line endings normalized.
absl::StatusOr<std::string> ReadWhole(const std::string& path);

}  // namespace cairn::jepsen
