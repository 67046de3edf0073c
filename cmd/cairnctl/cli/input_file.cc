#include "cmd/cairnctl/cli/input_file.h"

#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <ranges>

#include "cmd/cairnctl/cli/exit_code.h"
#include "raft/base/errno_text.h"
#include "raft/base/saved_text.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

absl::Status InputError(std::string_view what) {
  return BadArguments(fmt::format("cannot {}: {}", what, ErrnoText(errno)));
}

// Consumes nothing. glibc takes back more than the one byte that C guarantees.
bool StartsAsUtf16(std::FILE* file) {
  std::string head(2, '\0');
  head.resize(std::fread(head.data(), 1, head.size(), file));
  for (const char byte : std::views::reverse(head)) std::ungetc(static_cast<unsigned char>(byte), file);
  return HasUtf16ByteOrderMark(head);
}

}  // namespace

absl::StatusOr<InputFile> InputFile::Open(const std::string& path) {
  InputFile file(path == "-" ? stdin : std::fopen(path.c_str(), "rbe"));
  if (file.get() == nullptr) return InputError("open " + path);
  return file;
}

absl::StatusOr<std::size_t> InputFile::Pipe::ReadAndCopy(char* buffer, std::size_t size) {
  // Unlike fread(), this does not wait for a full buffer.
  const ssize_t result = TEMP_FAILURE_RETRY(::read(fileno(source.get()), buffer, size));
  if (result < 0) return InputError("read the input");
  const auto count = static_cast<std::size_t>(result);
  bytes += count;
  if (bytes > max_bytes)
    return BadInput(fmt::format("the pipe has over {} GiB; save it, and name the file", max_bytes >> 30));
  if (std::fwrite(buffer, 1, count, copy.get()) != count) return InputError("write a temporary file");
  return count;
}

absl::Status InputFile::CopyWhileReading(std::uint64_t max_bytes) {
  File copy(std::tmpfile());
  if (copy == nullptr) return InputError("create a temporary file");
  pipe_ = std::make_unique<Pipe>(std::move(file_), std::move(copy), max_bytes);
  cookie_io_functions_t functions{};
  functions.read = [](void* cookie, char* buffer, std::size_t size) -> ssize_t {
    Pipe& pipe = *static_cast<Pipe*>(cookie);
    const absl::StatusOr<std::size_t> count = pipe.ReadAndCopy(buffer, size);
    pipe.status.Update(count.status());
    return pipe.status.ok() ? static_cast<ssize_t>(*count) : -1;
  };
  file_.reset(fopencookie(pipe_.get(), "r", functions));
  start_ = 0;
  return file_ == nullptr ? InputError("read the input") : absl::OkStatus();
}

absl::StatusOr<InputFile> InputFile::OpenText(const std::string& path, std::uint64_t max_pipe_bytes) {
  CAIRN_ASSIGN_OR_RETURN(InputFile file, Open(path));
  file.start_ = std::ftell(file.get());
  if (file.start_ < 0) CAIRN_RETURN_IF_ERROR(file.CopyWhileReading(max_pipe_bytes));
  if (StartsAsUtf16(file.get())) return file.ConvertUtf16();
  return file;
}

absl::StatusOr<InputFile> InputFile::ConvertUtf16() {
  const absl::StatusOr<std::string> bytes = ReadRest(kMaxUtf16Bytes);
  if (absl::IsOutOfRange(bytes.status()))
    return BadInput(
        fmt::format("the file has over {} MiB of UTF-16; save it as UTF-8", kMaxUtf16Bytes >> 20));
  CAIRN_RETURN_IF_ERROR(bytes.status());
  const absl::StatusOr<std::string> text = DecodeText(*bytes, Lines::kVerbatim);
  if (!text.ok()) return BadInput(std::string(MessageOf(text.status())));
  InputFile copy(std::tmpfile());
  if (copy.get() == nullptr || std::fwrite(text->data(), 1, text->size(), copy.get()) != text->size() ||
      !copy.Rewind().ok())
    return InputError("write a temporary file");
  return copy;
}

absl::StatusOr<std::string> InputFile::ReadRest(std::uint64_t max_bytes, std::string_view name) {
  std::string bytes;
  char buffer[64 << 10];
  while (std::feof(get()) == 0) {
    const std::size_t count = std::fread(buffer, 1, sizeof buffer, get());
    CAIRN_RETURN_IF_ERROR(status());
    if (std::ferror(get()) != 0) return InputError(fmt::format("read {}", name));
    if (bytes.size() + count > max_bytes)
      return absl::OutOfRangeError(fmt::format("{} is longer than {} MiB", name, max_bytes >> 20));
    bytes.append(buffer, count);
  }
  return bytes;
}

absl::Status InputFile::Rewind() {
  if (pipe_ != nullptr) {
    CAIRN_RETURN_IF_ERROR(pipe_->status);
    if (std::fflush(pipe_->copy.get()) != 0) return InputError("write a temporary file");
    file_ = std::move(pipe_->copy);
    pipe_.reset();
  }
  return std::fseek(get(), start_, SEEK_SET) == 0 ? absl::OkStatus() : InputError("read the input again");
}

std::uint64_t InputFile::size() const {
  struct stat status{};
  if (pipe_ != nullptr || fstat(fileno(get()), &status) != 0) return 0;
  return static_cast<std::uint64_t>(status.st_size - start_);
}

}  // namespace cairn::ctl
