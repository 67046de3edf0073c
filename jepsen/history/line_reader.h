#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <cstddef>
#include <string>
#include <string_view>

#include "raft/base/unique_fd.h"

namespace cairn::jepsen {

// A file line by line, without holding more of it than a piece. Lines end with LF, CRLF or CR; byte
// order marks are dropped. A UTF-16 or compressed file is an error.
class LineReader {
 public:
  static absl::StatusOr<LineReader> Open(const std::string& path);

  // Goes to the next line. False at the end of the file, and when it cannot be read further (see status()).
  bool NextVerbatim();
  // The same, but skips blank lines and strips the white space around a line.
  bool Next();

  std::string_view line() const { return line_; }  // Without its end; valid until the next call.
  std::size_t number() const { return number_; }   // From 1.
  const std::string& path() const { return path_; }
  const absl::Status& status() const { return status_; }

  // "history.jsonl, line 17: " and the reason.
  absl::Status ErrorHere(std::string_view reason) const;

 private:
  LineReader(int file, std::string path) : file_(file), path_(std::move(path)) {}

  // Moves what is left of the piece to its front and reads on. False at the end of the file.
  bool Refill();
  // Appends the `count` bytes just read to what is filled, with LF for each CRLF and CR.
  void Accept(std::size_t count);

  UniqueFd file_;
  std::string path_;
  std::string piece_;
  std::size_t at_ = 0;    // In piece_: where the next line begins.
  std::size_t have_ = 0;  // In piece_: how much of it is filled.
  std::string_view line_;
  std::size_t number_ = 0;
  bool after_cr_ = false;
  absl::Status status_;
};

// All of a small file.
absl::StatusOr<std::string> ReadWhole(const std::string& path);

}  // namespace cairn::jepsen
