#include "kv/store/rocksdb/merge_space.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <cerrno>
#include <cstdint>
#include <string>
#include <utility>

#include "raft/base/files.h"
#include "raft/base/unique_fd.h"
#include "raft/log/reserve_file.h"

namespace cairn::kv {
namespace {

constexpr std::uint64_t kNearlyFullBytes = 128
                                           << 20;  // More than the reserve or a log segment can take at once.
constexpr int kAllocationAttempts = 8;
constexpr std::uint64_t kWeightOfALinkedTable = 4;

// RocksDB calls its listeners on the thread that then creates the table.
struct NextTable {
  bool is_of_a_merge = false;
  std::uint64_t merged_bytes = 0;  // For the first table of a merge that RocksDB has chosen.
};
NextTable& NextTableOfThisThread() {
  thread_local NextTable next;
  return next;
}

rocksdb::IOStatus NoSpaceForMerge() { return rocksdb::IOStatus::NoSpace(kMergeWaitsForSpace); }

class CheckedFile final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  CheckedFile(std::unique_ptr<rocksdb::FSWritableFile> file, std::string path, bool is_of_a_merge)
      : FSWritableFileOwnerWrapper(std::move(file)), path_(std::move(path)), is_of_a_merge_(is_of_a_merge) {}

  rocksdb::IOStatus Append(const rocksdb::Slice& data, const rocksdb::IOOptions& options,
                           rocksdb::IODebugContext* debug) override {
    if (is_of_a_merge_ && data.size() > raft::ReserveFile::SpareBytes(directory_)) return NoSpaceForMerge();
    if (files::FreeBytes(directory_).value_or(UINT64_MAX) < data.size() + kNearlyFullBytes)
      AllocateNext(data.size());
    size_ += data.size();
    return target()->Append(data, options, debug);
  }
  rocksdb::IOStatus Append(const rocksdb::Slice& data, const rocksdb::IOOptions& options,
                           const rocksdb::DataVerificationInfo& /*checksum*/,
                           rocksdb::IODebugContext* debug) override {
    return Append(data, options, debug);
  }

 private:
  // RocksDB cannot repeat a write that has partly failed, and another writer may take what the reserve has
  // just released. An allocation can be repeated, and keeps its blocks. The write reports what still goes
  // wrong.
  void AllocateNext(std::size_t bytes) const {
    const UniqueFd file(::open(path_.c_str(), O_WRONLY | O_CLOEXEC));
    for (int attempt = 0; attempt < kAllocationAttempts; ++attempt) {
      raft::ReserveFile::MakeRoom(directory_, bytes);
      if (::fallocate(file.get(), FALLOC_FL_KEEP_SIZE, static_cast<off_t>(size_),
                      static_cast<off_t>(bytes)) == 0 ||
          (errno != ENOSPC && errno != EINTR))
        return;
    }
  }

  const std::string path_;
  const std::string directory_ = path_.substr(0, path_.rfind('/'));
  const bool is_of_a_merge_;
  std::uint64_t size_ = 0;
};

class CheckedFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  using FileSystemWrapper::FileSystemWrapper;

  [[nodiscard]] const char* Name() const override { return "CheckedFileSystem"; }

  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* debug) override {
    const NextTable next = std::exchange(NextTableOfThisThread(), {});
    const std::string directory = path.substr(0, path.rfind('/'));
    if (next.is_of_a_merge && next.merged_bytes > raft::ReserveFile::SpareBytes(directory))
      return NoSpaceForMerge();
    raft::ReserveFile::MakeRoom(directory, 0);
    rocksdb::IOStatus status = target()->NewWritableFile(path, options, file, debug);
    if (status.ok()) *file = std::make_unique<CheckedFile>(std::move(*file), path, next.is_of_a_merge);
    return status;
  }
};

}  // namespace

// A table that a checkpoint links is not freed by its merge, so the result stays an extra copy until that
// ends. Such tables count several times, which leaves most of the space to other writes.
void MergeSpace::OnCompactionBegin(rocksdb::DB* /*db*/, const rocksdb::CompactionJobInfo& info) {
  NextTable& next = NextTableOfThisThread() = {};
  for (const std::string& path : info.input_files) {
    struct stat table = {};
    if (::stat(path.c_str(), &table) != 0) continue;
    next.merged_bytes +=
        static_cast<std::uint64_t>(table.st_size) * (table.st_nlink > 1 ? kWeightOfALinkedTable : 1);
  }
}

void MergeSpace::OnCompactionCompleted(rocksdb::DB* /*db*/, const rocksdb::CompactionJobInfo& info) {
  NextTableOfThisThread() = {};
  const std::uint64_t family = std::uint64_t{1} << (info.cf_id % 64);
  if (info.status.IsNoSpace()) failed_families_ |= family;
  if (info.status.ok() && info.base_input_level == 0) failed_families_ &= ~family;
}

void MergeSpace::OnTableFileCreationStarted(const rocksdb::TableFileCreationBriefInfo& info) {
  NextTableOfThisThread().is_of_a_merge = info.reason == rocksdb::TableFileCreationReason::kCompaction;
}

std::shared_ptr<rocksdb::FileSystem> WithSpaceChecks(const std::shared_ptr<rocksdb::FileSystem>& below) {
  return std::make_shared<CheckedFileSystem>(below);
}

}  // namespace cairn::kv
