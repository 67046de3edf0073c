#pragma once

#include <absl/status/status.h>

#include <string>
#include <string_view>
#include <utility>

#include "cmd/cairnctl/cli/command_context.h"

namespace cairn::ctl {

// Collects short pieces for standard output, to save a system call for each. The owner calls Flush() last.
class BufferedOutput {
 public:
  explicit BufferedOutput(CommandContext& context) : context_(context) {}

  void Append(std::string_view text) { buffer_ += text; }
  // Appends, and flushes a full buffer.
  absl::Status Write(std::string_view text) {
    Append(text);
    return buffer_.size() < kBufferBytes ? absl::OkStatus() : Flush();
  }
  absl::Status Flush() { return context_.Write(std::exchange(buffer_, {})); }

 private:
  static constexpr std::size_t kBufferBytes = 16 << 10;

  CommandContext& context_;
  std::string buffer_;
};

}  // namespace cairn::ctl
