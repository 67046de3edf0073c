#include "cmd/cairnctl/cli/input_file.h"

#include <fmt/format.h>
#include <sys/stat.h>

#include <cerrno>

#include "cmd/cairnctl/cli/exit_code.h"
#include "raft/base/errno_text.h"
#include "raft/base/saved_text.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

absl::Status InputError(std::string_view what) {
  return BadArguments(fmt::format("cannot {}: {}", what, ErrnoText(errno)));
}

}  // namespace

absl::StatusOr<InputFile> InputFile::Open(const std::string& path) {
  InputFile file(path == "-" ? stdin : std::fopen(path.c_str(), "rbe"));
  if (file.get() == nullptr) return InputError("open " + path);
  return file;
}

absl::StatusOr<InputFile> InputFile::OpenRewindable(const std::string& path) {
  CAIRN_ASSIGN_OR_RETURN(InputFile file, Open(path));
  file.start_ = std::ftell(file.get());
  if (file.start_ >= 0) return file;
  InputFile copy(std::tmpfile());
  if (copy.get() == nullptr) return InputError("create a temporary file");
  char buffer[64 << 10];
  while (std::feof(file.get()) == 0) {
    const std::size_t count = std::fread(buffer, 1, sizeof buffer, file.get());
    if (std::ferror(file.get()) != 0) return InputError("read the input");
    if (std::fwrite(buffer, 1, count, copy.get()) != count) return InputError("write a temporary file");
  }
  if (std::fseek(copy.get(), 0, SEEK_SET) != 0) return InputError("write a temporary file");
  return copy;
}

absl::StatusOr<InputFile> InputFile::OpenText(const std::string& path) {
  constexpr std::uint64_t kMaxUtf16Bytes = std::uint64_t{512} << 20;  // It is converted in memory.
  CAIRN_ASSIGN_OR_RETURN(InputFile file, OpenRewindable(path));
  std::string bytes(2, '\0');
  bytes.resize(std::fread(bytes.data(), 1, bytes.size(), file.get()));
  CAIRN_RETURN_IF_ERROR(file.Rewind());
  if (!HasUtf16ByteOrderMark(bytes)) return file;
  if (file.size() > kMaxUtf16Bytes) return BadInput("the file has over 512 MiB of UTF-16; save it as UTF-8");
  bytes.resize(file.size());
  if (std::fread(bytes.data(), 1, bytes.size(), file.get()) != bytes.size())
    return InputError("read the input");
  const absl::StatusOr<std::string> text = DecodeText(bytes, Lines::kVerbatim);
  if (!text.ok()) return BadInput(std::string(MessageOf(text.status())));
  InputFile copy(std::tmpfile());
  if (copy.get() == nullptr || std::fwrite(text->data(), 1, text->size(), copy.get()) != text->size() ||
      !copy.Rewind().ok())
    return InputError("write a temporary file");
  return copy;
}

absl::Status InputFile::Rewind() {
  return std::fseek(get(), start_, SEEK_SET) == 0 ? absl::OkStatus() : InputError("read the input again");
}

std::uint64_t InputFile::size() const {
  struct stat status{};
  return fstat(fileno(get()), &status) == 0 ? static_cast<std::uint64_t>(status.st_size - start_) : 0;
}

}  // namespace cairn::ctl
