#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <cstdio>
#include <memory>
#include <string>

namespace cairn::ctl {

// A command's input: a file, or standard input for the path "-".
class InputFile {
 public:
  static absl::StatusOr<InputFile> Open(const std::string& path);
  // For text that is validated before it is used; UTF-16 is converted. Copies a pipe to an unlinked temporary
  // file, because it may hold more than fits in memory.
  static absl::StatusOr<InputFile> OpenText(const std::string& path);

  [[nodiscard]] std::FILE* get() const { return file_.get(); }
  // REQUIRES for these two: it was opened as text.
  absl::Status Rewind();
  [[nodiscard]] std::uint64_t size() const;

 private:
  struct Close {
    void operator()(std::FILE* file) const {
      if (file != stdin) std::fclose(file);
    }
  };

  explicit InputFile(std::FILE* file) : file_(file) {}
  static absl::StatusOr<InputFile> OpenRewindable(const std::string& path);

  std::unique_ptr<std::FILE, Close> file_;
  std::int64_t start_ = 0;  // Another program may have read a part of standard input.
};

}  // namespace cairn::ctl
