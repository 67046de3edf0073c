#include "kv/store/rocksdb/merge_space.h"

#include <sys/stat.h>

#include <cerrno>
#include <cstdint>
#include <string>
#include <utility>

#include "raft/base/space_need.h"
#include "raft/log/reserve_file.h"

namespace cairn::kv {
namespace {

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

// RocksDB cannot repeat a write, so no error for lack of space may reach it, except that of a merge.
template <typename Call>
rocksdb::IOStatus Persist(const std::string& path, std::uint64_t bytes, Call call,
                          files::Need need = files::Need::kVital) {
  for (files::Attempts attempts(path, bytes, need);;) {
    errno = 0;
    rocksdb::IOStatus status = call();
    const int error = status.IsNoSpace() ? ENOSPC : errno;  // RocksDB has no code for EDQUOT.
    if (status.ok() || !files::LacksSpace(error)) return status;
    if (attempts.Again(error)) continue;
    return rocksdb::IOStatus::NoSpace(need == files::Need::kVital ? status.ToString() : kMergeWaitsForSpace);
  }
}

class CheckedFile final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  CheckedFile(std::unique_ptr<rocksdb::FSWritableFile> file, std::string path, files::Need need)
      : FSWritableFileOwnerWrapper(std::move(file)), path_(std::move(path)), need_(need) {}

  // With a position, a write that has partly failed can be repeated as a whole.
  rocksdb::IOStatus Append(const rocksdb::Slice& data, const rocksdb::IOOptions& options,
                           rocksdb::IODebugContext* debug) override {
    const std::uint64_t offset = std::exchange(size_, size_ + data.size());
    return Persist(
        path_, data.size(), [&] { return target()->PositionedAppend(data, offset, options, debug); }, need_);
  }
  rocksdb::IOStatus Append(const rocksdb::Slice& data, const rocksdb::IOOptions& options,
                           const rocksdb::DataVerificationInfo& /*checksum*/,
                           rocksdb::IODebugContext* debug) override {
    return Append(data, options, debug);
  }

 private:
  const std::string path_;
  const files::Need need_;
  std::uint64_t size_ = 0;
};

class CheckedFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  using FileSystemWrapper::FileSystemWrapper;
  using Options = rocksdb::IOOptions;
  using Debug = rocksdb::IODebugContext;

  [[nodiscard]] const char* Name() const override { return "CheckedFileSystem"; }

  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file, Debug* debug) override {
    const NextTable next = std::exchange(NextTableOfThisThread(), {});
    if (next.is_of_a_merge &&
        next.merged_bytes > raft::ReserveFile::SpareBytes(path.substr(0, path.rfind('/'))))
      return rocksdb::IOStatus::NoSpace(kMergeWaitsForSpace);
    const files::Need need = next.is_of_a_merge ? files::Need::kRepeatable : files::Need::kVital;
    rocksdb::IOStatus status =
        Persist(path, 0, [&] { return target()->NewWritableFile(path, options, file, debug); }, need);
    if (status.ok()) *file = std::make_unique<CheckedFile>(std::move(*file), path, need);
    return status;
  }
  rocksdb::IOStatus RenameFile(const std::string& from, const std::string& to, const Options& options,
                               Debug* debug) override {
    return Persist(to, 0, [&] { return target()->RenameFile(from, to, options, debug); });
  }
  rocksdb::IOStatus LinkFile(const std::string& from, const std::string& to, const Options& options,
                             Debug* debug) override {
    return Persist(to, 0, [&] { return target()->LinkFile(from, to, options, debug); });
  }
  rocksdb::IOStatus CreateDir(const std::string& path, const Options& options, Debug* debug) override {
    return Persist(path, 0, [&] { return target()->CreateDir(path, options, debug); });
  }
  rocksdb::IOStatus CreateDirIfMissing(const std::string& path, const Options& options,
                                       Debug* debug) override {
    return Persist(path, 0, [&] { return target()->CreateDirIfMissing(path, options, debug); });
  }
  rocksdb::IOStatus LockFile(const std::string& path, const Options& options, rocksdb::FileLock** lock,
                             Debug* debug) override {
    return Persist(path, 0, [&] { return target()->LockFile(path, options, lock, debug); });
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
