#include "kv/store/rocksdb/paced_writes.h"

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <mutex>
#include <string>
#include <utility>

namespace cairn::kv {
namespace {

// Longer than one flush or merge waits on a usual network disk.
constexpr std::chrono::seconds kExcessPerDoubling{1};
constexpr int kDoublings = 5;
static_assert(PieceSize::kSmallest << kDoublings == PieceSize::kLargest);

// The one write-back that may be in progress. Thread-safe.
class WriteBackTurn {
 public:
  [[nodiscard]] std::size_t piece_bytes() const { return piece_bytes_.load(std::memory_order_relaxed); }

  // With strict_bytes_per_sync, RangeSync() waits for the earlier write-back and then starts its own. The
  // second call therefore waits for the first.
  rocksdb::IOStatus WriteBack(rocksdb::FSWritableFile& file, std::uint64_t bytes,
                              const rocksdb::IOOptions& options, rocksdb::IODebugContext* debug) {
    const std::lock_guard lock(mutex_);
    const PieceSize::Clock::time_point began = PieceSize::Clock::now();
    rocksdb::IOStatus status = file.RangeSync(0, bytes, options, debug);
    if (status.ok()) status = file.RangeSync(0, bytes, options, debug);
    size_.Waited(began, PieceSize::Clock::now());
    piece_bytes_.store(size_.bytes(), std::memory_order_relaxed);
    return status;
  }

 private:
  std::mutex mutex_;
  PieceSize size_;
  std::atomic<std::size_t> piece_bytes_{PieceSize::kSmallest};  // So that a small write waits for no piece.
};

class PacedFile final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  PacedFile(std::unique_ptr<rocksdb::FSWritableFile> file, WriteBackTurn& turn)
      : FSWritableFileOwnerWrapper(std::move(file)), turn_(turn) {}

  // Pieces end at multiples of their size, so that no page is written twice.
  rocksdb::IOStatus Append(const rocksdb::Slice& data, const rocksdb::IOOptions& options,
                           rocksdb::IODebugContext* debug) override {
    rocksdb::IOStatus status;
    for (rocksdb::Slice rest = data; status.ok() && !rest.empty();) {
      const std::size_t piece = turn_.piece_bytes();
      const std::size_t bytes = std::min<std::size_t>(rest.size(), piece - size_ % piece);
      status = target()->Append({rest.data(), bytes}, options, debug);
      rest.remove_prefix(bytes);
      size_ += bytes;
      if (status.ok() && size_ % piece == 0) status = turn_.WriteBack(*target(), size_, options, debug);
    }
    return status;
  }
  rocksdb::IOStatus Append(const rocksdb::Slice& data, const rocksdb::IOOptions& options,
                           const rocksdb::DataVerificationInfo& /*checksum*/,
                           rocksdb::IODebugContext* debug) override {
    return Append(data, options, debug);
  }

 private:
  WriteBackTurn& turn_;
  std::uint64_t size_ = 0;
};

class PacedFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  using FileSystemWrapper::FileSystemWrapper;

  [[nodiscard]] const char* Name() const override { return "PacedFileSystem"; }

  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* debug) override {
    rocksdb::FileOptions strict = options;
    strict.strict_bytes_per_sync = true;
    rocksdb::IOStatus status = target()->NewWritableFile(path, strict, file, debug);
    if (status.ok()) *file = std::make_unique<PacedFile>(std::move(*file), turn_);
    return status;
  }

 private:
  WriteBackTurn turn_;
};

}  // namespace

std::size_t PieceSize::bytes() const { return kSmallest << (excess_ / kExcessPerDoubling); }

void PieceSize::Waited(Clock::time_point from, Clock::time_point until) {
  constexpr Clock::duration kNone{0};
  excess_ = std::max(excess_ - (from - last_) / 2, kNone);
  excess_ = std::min<Clock::duration>(excess_ + (until - from) / 2, kDoublings * kExcessPerDoubling);
  last_ = until;
}

std::shared_ptr<rocksdb::FileSystem> WithPacedWrites(const std::shared_ptr<rocksdb::FileSystem>& below) {
  return std::make_shared<PacedFileSystem>(below);
}

}  // namespace cairn::kv
