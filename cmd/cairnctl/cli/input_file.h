#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <cstdio>
#include <memory>
#include <string>
#include <string_view>

#include "cmd/cairnctl/cli/input_limits.h"

namespace cairn::ctl {

// A command's input: a file, or standard input for the path "-".
class InputFile {
 public:
  static absl::StatusOr<InputFile> Open(const std::string& path);
  // For text that is validated before it is used; UTF-16 is converted. A pipe may hold more than fits in
  // memory, so it is copied to an unlinked temporary file. That happens while it is first read, so that an
  // invalid line is rejected before the rest has filled the disk.
  static absl::StatusOr<InputFile> OpenText(const std::string& path,
                                            std::uint64_t max_pipe_bytes = kMaxPipeBytes);

  [[nodiscard]] std::FILE* get() const { return file_.get(); }  // Rewind() may replace it.
  // Why a pipe could not be copied. Its reader sees only a read error.
  [[nodiscard]] absl::Status status() const { return pipe_ == nullptr ? absl::OkStatus() : pipe_->status; }
  // Reads the rest, if that is at most `max_bytes`. OutOfRange otherwise. Errors call it `name`.
  absl::StatusOr<std::string> ReadRest(std::uint64_t max_bytes, std::string_view name = "the input");

  // REQUIRES: it was opened as text, and read to its end.
  absl::Status Rewind();
  // REQUIRES: it was opened as text. 0 for a pipe before Rewind().
  [[nodiscard]] std::uint64_t size() const;

 private:
  struct Close {
    void operator()(std::FILE* file) const {
      if (file != stdin) std::fclose(file);
    }
  };
  using File = std::unique_ptr<std::FILE, Close>;

  struct Pipe {
    absl::StatusOr<std::size_t> ReadAndCopy(char* buffer, std::size_t size);

    File source;
    File copy;
    std::uint64_t max_bytes = 0;
    std::uint64_t bytes = 0;
    absl::Status status = absl::OkStatus();
  };

  explicit InputFile(std::FILE* file) : file_(file) {}
  absl::Status CopyWhileReading(std::uint64_t max_bytes);
  absl::StatusOr<InputFile> ConvertUtf16();

  std::unique_ptr<Pipe> pipe_;  // If set, `file_` reads through it.
  File file_;
  std::int64_t start_ = 0;  // Another program may have read a part of standard input.
};

}  // namespace cairn::ctl
