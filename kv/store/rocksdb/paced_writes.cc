#include "kv/store/rocksdb/paced_writes.h"

#include <fcntl.h>

#include <algorithm>
#include <atomic>
#include <string>
#include <utility>

#include "raft/base/unique_fd.h"

namespace cairn::kv {
namespace {

constexpr std::uint64_t kPieceBytesPerMicrosecond = 125;
constexpr std::uint64_t kPieceAlignment = 64 << 10;  // Whole pages, so that none is written twice.

// What the files of one file system share. Thread-safe.
struct Pace {
  const WriteBack write_back;
  std::atomic<std::uint64_t> last_piece_bytes{kLargestPieceBytes};

  // A measurement is too long if it waited in the disk's queue, which is when pieces must stay small. So the
  // size at most doubles from one file to the next.
  std::uint64_t PieceBytes(std::chrono::microseconds latency) {
    const std::uint64_t wanted = static_cast<std::uint64_t>(latency.count()) * kPieceBytesPerMicrosecond;
    const std::uint64_t most = std::min(2 * last_piece_bytes, kLargestPieceBytes);
    return last_piece_bytes = std::clamp(wanted - wanted % kPieceAlignment, kSmallestPieceBytes, most);
  }
};

class PacedFile final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  PacedFile(std::unique_ptr<rocksdb::FSWritableFile> file, std::string path, Pace& pace)
      : FSWritableFileOwnerWrapper(std::move(file)), path_(std::move(path)), pace_(pace) {}

  rocksdb::IOStatus Append(const rocksdb::Slice& data, const rocksdb::IOOptions& options,
                           rocksdb::IODebugContext* debug) override {
    rocksdb::IOStatus status;
    for (rocksdb::Slice rest = data; status.ok() && !rest.empty();) {
      const std::size_t bytes = std::min<std::uint64_t>(rest.size(), piece_end_ - size_);
      status = target()->Append({rest.data(), bytes}, options, debug);
      rest.remove_prefix(bytes);
      size_ += bytes;
      if (status.ok() && size_ == piece_end_)
        EndPiece(options.rate_limiter_priority == rocksdb::Env::IO_USER);
    }
    return status;
  }
  rocksdb::IOStatus Append(const rocksdb::Slice& data, const rocksdb::IOOptions& options,
                           const rocksdb::DataVerificationInfo& /*checksum*/,
                           rocksdb::IODebugContext* debug) override {
    return Append(data, options, debug);
  }

 private:
  // The kernel reports a failed write-back once to each open descriptor. With one of its own, this takes no
  // error from RocksDB's final sync, and can ignore them all.
  void EndPiece(bool writes_are_stalled) {
    const bool is_first = size_ == kSmallestPieceBytes;
    if (is_first) file_ = UniqueFd(::open(path_.c_str(), O_RDONLY | O_CLOEXEC));
    const std::chrono::microseconds time = pace_.write_back(file_.get(), size_, is_first);
    if (is_first) piece_bytes_ = pace_.PieceBytes(time);
    piece_end_ += writes_are_stalled ? kLargestPieceBytes : piece_bytes_;
  }

  const std::string path_;
  Pace& pace_;
  UniqueFd file_;
  std::uint64_t size_ = 0;
  std::uint64_t piece_end_ = kSmallestPieceBytes;
  std::uint64_t piece_bytes_ = 0;  // Known after the first piece.
};

class PacedFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  PacedFileSystem(const std::shared_ptr<rocksdb::FileSystem>& below, WriteBack write_back)
      : FileSystemWrapper(below), pace_{.write_back = std::move(write_back)} {}

  [[nodiscard]] const char* Name() const override { return "PacedFileSystem"; }

  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* debug) override {
    rocksdb::IOStatus status = target()->NewWritableFile(path, options, file, debug);
    if (status.ok()) *file = std::make_unique<PacedFile>(std::move(*file), path, pace_);
    return status;
  }

 private:
  Pace pace_;
};

}  // namespace

std::chrono::microseconds SyncFileRange(int file, std::uint64_t bytes, bool await) {
  const auto began = std::chrono::steady_clock::now();
  const unsigned flags =
      SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE | (await ? SYNC_FILE_RANGE_WAIT_AFTER : 0U);
  ::sync_file_range(file, 0, static_cast<off_t>(bytes), flags);
  return std::chrono::duration_cast<std::chrono::microseconds>(std::chrono::steady_clock::now() - began);
}

std::shared_ptr<rocksdb::FileSystem> WithPacedWrites(const std::shared_ptr<rocksdb::FileSystem>& below,
                                                     WriteBack write_back) {
  return std::make_shared<PacedFileSystem>(below, std::move(write_back));
}

}  // namespace cairn::kv
