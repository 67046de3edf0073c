#include "jepsen/history/line_reader.h"

#include <fmt/format.h>

#include <algorithm>
#include <cerrno>

#include "raft/base/errno_text.h"
#include "raft/base/saved_text.h"
#include "raft/base/status.h"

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
  FileLineReader reader(path);
  if (!reader.file_.is_open())
    return absl::NotFoundError(fmt::format("cannot read {}: {}", path, ErrnoText(errno)));
  return reader;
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
  if (!status_.ok() || (at_ >= buffer_.size() && !Refill())) return false;
  const std::size_t end = std::min(buffer_.find('\n', at_), buffer_.size());
  line_ = std::string_view(buffer_).substr(at_, end - at_);
  at_ = end + 1;
  ++number_;
  return true;
}

bool FileLineReader::Refill() {
  std::string bytes(kReadBufferBytes, '\0');
  bytes.resize(static_cast<std::size_t>(file_.read(bytes.data(), std::ssize(bytes)).gcount()));
  if (const std::string_view problem = number_ == 0 ? EncodingProblem(bytes) : ""; !problem.empty()) {
    status_ = absl::InvalidArgumentError(fmt::format("{} {}", path_, problem));
    return false;
  }
  if (std::string rest; std::getline(file_, rest)) bytes += rest + '\n';
  absl::StatusOr<std::string> text = DecodeText(bytes);
  if (!text.ok()) status_ = Annotate(text.status(), path_);
  if (file_.bad())
    status_ = absl::UnavailableError(fmt::format("cannot read {}: {}", path_, ErrnoText(errno)));
  buffer_ = std::move(text).value_or("");
  at_ = 0;
  return status_.ok() && !buffer_.empty();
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
