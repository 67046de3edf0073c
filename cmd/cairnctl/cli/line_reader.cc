#include "cmd/cairnctl/cli/line_reader.h"

#include <fmt/format.h>

#include <cerrno>
#include <system_error>

#include "cmd/cairnctl/cli/exit_code.h"

namespace cairn::ctl {

std::optional<std::string> LineReader::Next() {
  constexpr std::size_t kMaxLineBytes = 128 << 20;  // Above any server's request limit.
  constexpr std::string_view kByteOrderMark = "\xEF\xBB\xBF";
  if (!status_.ok()) return std::nullopt;
  ++number_;
  std::string line;
  int c = 0;
  // NOLINTNEXTLINE(concurrency-mt-unsafe): one thread reads the file.
  while ((c = getc_unlocked(file_)) != EOF && c != '\n') {
    if (line.size() == kMaxLineBytes) return Fail("is longer than 128 MiB");
    line += static_cast<char>(c);
  }
  if (std::ferror(file_) != 0) return Fail("cannot be read: " + std::generic_category().message(errno));
  if (c == EOF && line.empty()) return std::nullopt;
  if (mode_ == Mode::kRaw) return line;
  if (line.starts_with("\xFF\xFE") || line.starts_with("\xFE\xFF") || line.find('\0') != std::string::npos) {
    return Fail("is UTF-16 or binary: save the input as UTF-8");
  }
  std::string_view text = line;
  // On any line, because files get concatenated.
  while (text.starts_with(kByteOrderMark)) text.remove_prefix(kByteOrderMark.size());
  while (text.ends_with('\r')) text.remove_suffix(1);
  if (text.find('\r') != std::string_view::npos) {
    return Fail("contains a carriage return: save the input with LF or CRLF line ends");
  }
  return std::string(text);
}

std::optional<std::string> LineReader::NextComplete() {
  std::optional<std::string> line = Next();
  if (std::feof(file_) != 0) return std::nullopt;
  return line;
}

std::nullopt_t LineReader::Fail(std::string_view cause) {
  status_ = BadInput(fmt::format("line {} {}", number_, cause));
  return std::nullopt;
}

}  // namespace cairn::ctl
