#include "jepsen/history/line_reader.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

#include "raft/base/errno_text.h"
#include "raft/base/status.h"
#include "raft/base/utf8.h"

namespace cairn::jepsen {
namespace {

constexpr std::size_t kReadBufferBytes = 1 << 16;

// Why a file that starts with `head` cannot be read as text; empty if it can.
std::string_view EncodingProblem(std::string_view head) {
  if (head.starts_with("\x1F\x8B") || head.starts_with("PK\x03\x04") ||
      head.starts_with("\x28\xB5\x2F\xFD")) {
    return "is compressed; unpack it first";
  }
  if (HasUtf16ByteOrderMark(head) || head.substr(0, 4).find('\0') != std::string_view::npos) {
    return "is UTF-16, UTF-32 or binary; save it as UTF-8 (iconv -f UTF-16 -t UTF-8)";
  }
  return "";
}

}  // namespace

absl::StatusOr<FileLineReader> FileLineReader::Open(const std::string& path) {
  const int file = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (file < 0) return absl::NotFoundError(fmt::format("cannot read {}: {}", path, ErrnoText(errno)));
  return FileLineReader(file, path);
}

bool FileLineReader::Next() {
  constexpr std::string_view kBlank = " \t\f\x1A";  // DOS tools end a file with Ctrl-Z.
  while (NextVerbatim()) {
    const std::size_t first = line_.find_first_not_of(kBlank);
    if (first == std::string_view::npos) continue;
    line_ = line_.substr(first, line_.find_last_not_of(kBlank) - first + 1);
    return true;
  }
  return false;
}

bool FileLineReader::NextVerbatim() {
  if (!status_.ok()) return false;
  std::size_t searched = 0;
  while (true) {
    const char* const begin = buffer_.data() + at_;
    const auto* const end =
        static_cast<const char*>(std::memchr(begin + searched, '\n', filled_ - at_ - searched));
    if (end != nullptr) {
      line_ = {begin, static_cast<std::size_t>(end - begin)};
      at_ += line_.size() + 1;
      break;
    }
    searched = filled_ - at_;
    if (Refill()) continue;
    if (!status_.ok() || at_ == filled_) return false;
    line_ = {buffer_.data() + at_, filled_ - at_};  // An unterminated last line.
    at_ = filled_;
    break;
  }
  // Strip byte order marks from any line, since files get concatenated.
  line_ = SkipByteOrderMarks(line_);
  ++number_;
  return true;
}

bool FileLineReader::Refill() {
  std::memmove(buffer_.data(), buffer_.data() + at_, filled_ - at_);
  filled_ -= at_;
  at_ = 0;
  if (buffer_.size() - filled_ < kReadBufferBytes / 2)
    buffer_.resize(std::max(kReadBufferBytes, buffer_.size() * 2));
  ssize_t count = 0;
  do {
    count = ::read(file_.get(), buffer_.data() + filled_, buffer_.size() - filled_);
  } while (count < 0 && errno == EINTR);
  if (count < 0) status_ = absl::UnavailableError(fmt::format("cannot read {}: {}", path_, ErrnoText(errno)));
  if (count <= 0) return false;
  Accept(static_cast<std::size_t>(count));
  const std::string_view problem = number_ == 0 ? EncodingProblem({buffer_.data(), filled_}) : "";
  if (!problem.empty()) status_ = absl::InvalidArgumentError(fmt::format("{} {}", path_, problem));
  return problem.empty();
}

void FileLineReader::Accept(std::size_t count) {
  const std::string_view fresh(buffer_.data() + filled_, count);
  if (!after_cr_ && fresh.find('\r') == std::string_view::npos) {
    filled_ += count;
    return;
  }
  for (const char c : fresh) {
    if (c != '\n' || !after_cr_) buffer_[filled_++] = c == '\r' ? '\n' : c;
    after_cr_ = c == '\r';
  }
}

absl::Status FileLineReader::ErrorHere(std::string_view reason) const {
  return absl::InvalidArgumentError(fmt::format("{}, line {}: {}", path_, number_, reason));
}

absl::StatusOr<std::string> ReadWhole(const std::string& path) {
  CAIRN_ASSIGN_OR_RETURN(FileLineReader reader, FileLineReader::Open(path));
  std::string whole;
  while (reader.NextVerbatim()) {
    if (reader.number() > 1) whole += '\n';
    whole += reader.line();
  }
  CAIRN_RETURN_IF_ERROR(reader.status());
  return whole;
}

}  // namespace cairn::jepsen
