#include "kv/feature/recovery/backup/backup_input.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>

#include "kv/feature/recovery/backup/backup_format.h"
#include "raft/base/assert.h"
#include "raft/base/files.h"
#include "raft/base/status.h"
#include "raft/base/unique_fd.h"

namespace cairn::kv::recovery {
namespace {

class FileInput final : public BackupBytesInput {
 public:
  FileInput(std::string path, std::uint64_t size) : path_(std::move(path)), size_(size) {}
  [[nodiscard]] const std::string& name() const override { return path_; }
  [[nodiscard]] std::uint64_t size() const override { return size_; }
  absl::Status Read(std::uint64_t offset, std::size_t length, std::string& out) override {
    return files::ReadAt(path_, offset, length, out);
  }

 private:
  const std::string path_;
  const std::uint64_t size_;
};

class DescriptorReader final : public ObjectReader {
 public:
  DescriptorReader(UniqueFd file, std::string name) : file_(std::move(file)), name_(std::move(name)) {}

  absl::StatusOr<std::string> Next() override {
    std::string piece(64 << 10, '\0');
    ssize_t count = 0;
    do {
      count = ::read(file_.get(), piece.data(), piece.size());
    } while (count < 0 && errno == EINTR);
    if (count < 0) return absl::ErrnoToStatus(errno, "cannot read " + name_);
    piece.resize(static_cast<std::size_t>(count));
    return piece;
  }

 private:
  const UniqueFd file_;
  const std::string name_;
};

// Half of the memory, because a growing buffer is copied. `ulimit -m` lowers it, although Linux ignores that.
std::uint64_t MaxBufferedStreamBytes() {
  const auto physical = static_cast<std::uint64_t>(::sysconf(_SC_PHYS_PAGES) * ::sysconf(_SC_PAGESIZE));
  rlimit resident{.rlim_cur = RLIM_INFINITY, .rlim_max = RLIM_INFINITY};
  ::getrlimit(RLIMIT_RSS, &resident);
  return std::min<std::uint64_t>(physical, resident.rlim_cur) / 2;
}

}  // namespace

absl::StatusOr<std::unique_ptr<BackupBytesInput>> OpenBackupFile(const std::string& path) {
  CAIRN_ASSIGN_OR_RETURN(const std::uint64_t size, files::Size(path));
  return std::make_unique<FileInput>(path, size);
}

absl::Status BackupStreamInput::Fetch() {
  CAIRN_ASSIGN_OR_RETURN(const std::string piece, next_());
  ended_ = piece.empty();
  buffer_ += piece;
  return absl::OkStatus();
}

absl::Status BackupStreamInput::ReadSizeFromHeader() {
  std::string head;
  CAIRN_RETURN_IF_ERROR(Read(0, kBackupPreludeBytes, head));
  // BackupReader explains a header that is short or invalid.
  const std::size_t head_bytes = head.size() < kBackupPreludeBytes ? 0 : BackupHeaderBytes(head).value_or(0);
  CAIRN_RETURN_IF_ERROR(Read(0, head_bytes, head));
  size_ = fetched();
  if (head_bytes == 0 || head.size() < head_bytes) return absl::OkStatus();
  if (const auto info = DecodeBackupHeader(head); info.ok())
    size_ = BackupBytes(*info, head_bytes) + Sha256::kBytes;
  return absl::OkStatus();
}

absl::Status BackupStreamInput::ReadAll() {
  const std::uint64_t max_bytes = MaxBufferedStreamBytes();
  while (!ended_) {
    CAIRN_RETURN_IF_ERROR(Fetch());
    if (fetched() <= max_bytes) continue;
    return absl::ResourceExhaustedError(
        fmt::format("{} is larger than half of the memory ({} MiB); name a file that is not encrypted", name_,
                    max_bytes >> 20));
  }
  size_ = fetched();
  return absl::OkStatus();
}

absl::Status BackupStreamInput::Read(std::uint64_t offset, std::size_t length, std::string& out) {
  CAIRN_ASSERT(offset >= start_ && (ended_ || offset <= fetched()), "read at {} after {}", offset, start_);
  // The last read goes on to the end, where an encrypted stream proves that it is whole.
  const bool is_last = offset + length == size_;
  while (!ended_ && fetched() < offset + length + (is_last ? 1 : 0)) {
    buffer_.erase(0, offset - std::exchange(start_, offset));
    CAIRN_RETURN_IF_ERROR(Fetch());
  }
  if (size_ && ended_ && fetched() < *size_)
    return Corruption(name_, fetched(),
                      fmt::format("it is truncated here, and should have {} bytes", *size_));
  if (is_last && fetched() > *size_) return Corruption(name_, *size_, "it should end here");
  out.assign(buffer_, std::min<std::uint64_t>(offset - start_, buffer_.size()), length);
  return absl::OkStatus();
}

bool IsBackupStream(const std::string& path) {
  std::error_code error;
  std::string head;
  return path == "-" || std::filesystem::is_other(path, error) ||
         (files::ReadAt(path, 0, kBackupPreludeBytes, head).ok() && IsEncrypted(head));
}

absl::StatusOr<std::unique_ptr<BackupStreamInput>> OpenBackupStream(const std::string& path,
                                                                    const std::optional<ObjectKey>& key) {
  const std::string name = path == "-" ? "standard input" : path;
  UniqueFd file(path == "-" ? ::fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 0)
                            : ::open(path.c_str(), O_RDONLY | O_NOCTTY | O_CLOEXEC));
  if (!file.valid()) return absl::ErrnoToStatus(errno, "cannot read " + name);
  if (::isatty(file.get()) != 0)
    return absl::InvalidArgumentError("a backup cannot come from a terminal; name a file, or use a pipe");
  CAIRN_ASSIGN_OR_RETURN(
      std::unique_ptr<ObjectReader> reader,
      Decrypting(std::make_unique<DescriptorReader>(std::move(file), name), kBackupObjectName, name, key));
  return std::make_unique<BackupStreamInput>(name, [reader = std::move(reader)] { return reader->Next(); });
}

}  // namespace cairn::kv::recovery
