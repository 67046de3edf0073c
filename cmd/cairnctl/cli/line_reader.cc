#include "cmd/cairnctl/cli/line_reader.h"

#include <fmt/format.h>
#include <poll.h>

#include <cerrno>

#include "cmd/cairnctl/cli/exit_code.h"
#include "raft/base/errno_text.h"
#include "raft/base/utf8.h"

namespace cairn::ctl {

bool InputLineReader::HasInput(std::chrono::milliseconds wait) const {
  if (file_->_IO_read_ptr < file_->_IO_read_end) return true;  // glibc has no function for buffered input.
  pollfd input{.fd = fileno(file_), .events = POLLIN, .revents = 0};
  return ::poll(&input, 1, static_cast<int>(wait.count())) != 0;
}

std::optional<std::string> InputLineReader::Next() {
  constexpr std::size_t kMaxLineBytes = 128 << 20;  // Above any server's request limit.
  if (!status_.ok()) return std::nullopt;
  ++number_;
  std::string line;
  int c = 0;
  while (true) {
    if (on_pause_ && !HasInput() && !on_pause_()) return std::nullopt;
    c = getc_unlocked(file_);  // NOLINT(concurrency-mt-unsafe): one thread reads the file.
    if (c == EOF || c == '\n') break;
    if (line.size() == kMaxLineBytes) return Fail("is longer than 128 MiB");
    line += static_cast<char>(c);
  }
  if (std::ferror(file_) != 0) return Fail("cannot be read: " + ErrnoText(errno));
  if (c == EOF && line.empty()) return std::nullopt;
  if (mode_ == Mode::kRaw) return line;
  if (HasUtf16ByteOrderMark(line) || line.find('\0') != std::string::npos) {
    return Fail("is UTF-16 or binary: save the input as UTF-8");
  }
  // On any line, because files get concatenated.
  std::string_view text = SkipByteOrderMarks(line);
  while (text.ends_with('\r')) text.remove_suffix(1);
  if (text.find('\r') != std::string_view::npos) {
    return Fail("contains a carriage return: save the input with LF or CRLF line ends");
  }
  return std::string(text);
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
