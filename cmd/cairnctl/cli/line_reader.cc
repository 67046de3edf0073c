#include "cmd/cairnctl/cli/line_reader.h"

#include <fmt/format.h>
#include <poll.h>

#include <cerrno>

#include "cmd/cairnctl/cli/exit_code.h"
#include "raft/base/errno_text.h"
#include "raft/base/saved_text.h"

namespace cairn::ctl {
namespace {

std::string LineLimitText(std::size_t bytes) {
  return bytes % (1 << 20) == 0 ? fmt::format("{} MiB", bytes >> 20) : fmt::format("{} KiB", bytes >> 10);
}

}  // namespace

bool InputLineReader::HasInput(int wait_ms) const {
  pollfd input{.fd = fileno(file_), .events = POLLIN, .revents = 0};
  // glibc has no function for buffered input.
  return file_->_IO_read_ptr < file_->_IO_read_end || ::poll(&input, 1, wait_ms) != 0;
}

std::optional<std::string> InputLineReader::Next() {
  if (!status_.ok()) return std::nullopt;
  ++number_;
  std::string line;
  int c = 0;
  while (true) {
    c = getc_unlocked(file_);  // NOLINT(concurrency-mt-unsafe): one thread reads the file.
    if (c == EOF || c == '\n') break;
    if (line.size() == max_line_bytes_) return Fail("is longer than " + LineLimitText(max_line_bytes_));
    line += static_cast<char>(c);
  }
  if (std::ferror(file_) != 0) return Fail("cannot be read: " + ErrnoText(errno));
  if (c == EOF && line.empty()) return std::nullopt;
  if (mode_ == Mode::kRaw) return line;
  if (HasUtf16ByteOrderMark(line) || line.contains('\0')) {
    return Fail("is UTF-16 or binary: save the input as UTF-8");
  }
  std::string text = DecodeText(line).value_or("");
  while (text.ends_with('\n')) text.pop_back();
  if (text.contains('\n')) {
    return Fail("contains a carriage return: save the input with LF or CRLF line ends");
  }
  return text;
}

std::optional<std::string> InputLineReader::NextComplete() {
  std::optional<std::string> line = Next();
  if (std::feof(file_) != 0) return std::nullopt;
  return line;
}

std::nullopt_t InputLineReader::Fail(std::string_view cause) {
  status_ = BadInput(fmt::format("line {} {}", number_, cause));
  return std::nullopt;
}

}  // namespace cairn::ctl
