#include "tests/kv/store/stress/faulty_file_system.h"

#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "raft/base/files.h"

namespace cairn::kv::stress {
namespace {

using rocksdb::FileOptions;
using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;
using rocksdb::Slice;

// A path on the disk.
struct FaultSite {
  FaultyDisk& disk;
  std::string path;

  template <typename Operation>
  IOStatus Try(Io io, Operation&& operation) const {
    const IOStatus admitted = disk.Admit(io, path);
    return admitted.ok() ? operation() : admitted;
  }
};

class FaultySequentialFile final : public rocksdb::FSSequentialFileOwnerWrapper {
 public:
  FaultySequentialFile(std::unique_ptr<FSSequentialFile> file, FaultSite place)
      : FSSequentialFileOwnerWrapper(std::move(file)), place_(std::move(place)) {}

  IOStatus Read(std::size_t size, const IOOptions& options, Slice* result, char* scratch,
                IODebugContext* debug) override {
    return place_.Try(Io::kRead, [&] { return target()->Read(size, options, result, scratch, debug); });
  }

 private:
  const FaultSite place_;
};

class FaultyRandomAccessFile final : public rocksdb::FSRandomAccessFileOwnerWrapper {
 public:
  FaultyRandomAccessFile(std::unique_ptr<FSRandomAccessFile> file, FaultSite place)
      : FSRandomAccessFileOwnerWrapper(std::move(file)), place_(std::move(place)) {}

  IOStatus Read(std::uint64_t offset, std::size_t size, const IOOptions& options, Slice* result,
                char* scratch, IODebugContext* debug) const override {
    *result = Slice(scratch, 0);
    return place_.Try(Io::kRead,
                      [&] { return target()->Read(offset, size, options, result, scratch, debug); });
  }
  IOStatus MultiRead(rocksdb::FSReadRequest* reads, std::size_t count, const IOOptions& options,
                     IODebugContext* debug) override {
    for (rocksdb::FSReadRequest& read : std::span(reads, count)) {
      read.status = Read(read.offset, read.len, options, &read.result, read.scratch, debug);
    }
    return IOStatus::OK();
  }

 private:
  const FaultSite place_;
};

class FaultyWritableFile final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  FaultyWritableFile(std::unique_ptr<FSWritableFile> file, FaultSite place,
                     std::shared_ptr<UnsyncedChanges::File> state)
      : FSWritableFileOwnerWrapper(std::move(file)), place_(std::move(place)), state_(std::move(state)) {}

  // A failed write leaves a part of its bytes.
  IOStatus Append(const Slice& data, const IOOptions& options, IODebugContext* debug) override {
    const IOStatus admitted = place_.disk.Admit(Io::kWrite, place_.path);
    const std::size_t size = admitted.ok() || data.empty() ? data.size() : place_.disk.Below(data.size());
    state_->size += size;
    const IOStatus written = target()->Append(Slice(data.data(), size), options, debug);
    return admitted.ok() ? written : admitted;
  }
  IOStatus Append(const Slice& data, const IOOptions& options, const rocksdb::DataVerificationInfo& /*info*/,
                  IODebugContext* debug) override {
    return Append(data, options, debug);
  }
  IOStatus Sync(const IOOptions& /*options*/, IODebugContext* /*debug*/) override {
    IOStatus status = place_.disk.Admit(Io::kSync, place_.path);
    if (!status.ok()) state_->sync_failed = true;
    if (!state_->sync_failed) state_->synced = state_->size;
    return status;
  }
  IOStatus Fsync(const IOOptions& options, IODebugContext* debug) override { return Sync(options, debug); }

 private:
  const FaultSite place_;
  const std::shared_ptr<UnsyncedChanges::File> state_;
};

class FaultyDirectory final : public rocksdb::FSDirectory {
 public:
  explicit FaultyDirectory(FaultSite place) : place_(std::move(place)) {}

  IOStatus Fsync(const IOOptions& /*options*/, IODebugContext* /*debug*/) override {
    IOStatus status = place_.disk.Admit(Io::kSync, place_.path);
    if (status.ok()) place_.disk.unsynced().DirectorySynced(place_.path);
    return status;
  }
  IOStatus Close(const IOOptions& /*options*/, IODebugContext* /*debug*/) override { return IOStatus::OK(); }

 private:
  const FaultSite place_;
};

class FaultyFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  explicit FaultyFileSystem(FaultyDisk& disk) : FileSystemWrapper(FileSystem::Default()), disk_(disk) {}

  [[nodiscard]] const char* Name() const override { return "FaultyFileSystem"; }

  IOStatus NewSequentialFile(const std::string& path, const FileOptions& options,
                             std::unique_ptr<rocksdb::FSSequentialFile>* file,
                             IODebugContext* debug) override {
    IOStatus status =
        At(path).Try(Io::kOpen, [&] { return target()->NewSequentialFile(path, options, file, debug); });
    if (status.ok()) *file = std::make_unique<FaultySequentialFile>(std::move(*file), At(path));
    return status;
  }
  IOStatus NewRandomAccessFile(const std::string& path, const FileOptions& options,
                               std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                               IODebugContext* debug) override {
    IOStatus status =
        At(path).Try(Io::kOpen, [&] { return target()->NewRandomAccessFile(path, options, file, debug); });
    if (status.ok()) *file = std::make_unique<FaultyRandomAccessFile>(std::move(*file), At(path));
    return status;
  }
  IOStatus NewWritableFile(const std::string& path, const FileOptions& options,
                           std::unique_ptr<rocksdb::FSWritableFile>* file, IODebugContext* debug) override {
    IOStatus status =
        At(path).Try(Io::kCreate, [&] { return target()->NewWritableFile(path, options, file, debug); });
    if (!status.ok()) return status;
    *file = std::make_unique<FaultyWritableFile>(std::move(*file), At(path), disk_.unsynced().Created(path));
    return status;
  }
  // Only an ingestion does this, to sync a file that is synced already.
  IOStatus ReopenWritableFile(const std::string& path, const FileOptions& options,
                              std::unique_ptr<rocksdb::FSWritableFile>* file,
                              IODebugContext* debug) override {
    IOStatus status =
        At(path).Try(Io::kOpen, [&] { return target()->ReopenWritableFile(path, options, file, debug); });
    if (!status.ok()) return status;
    *file = std::make_unique<FaultyWritableFile>(std::move(*file), At(path),
                                                 std::make_shared<UnsyncedChanges::File>());
    return status;
  }
  IOStatus NewDirectory(const std::string& path, const IOOptions& /*options*/,
                        std::unique_ptr<rocksdb::FSDirectory>* directory,
                        IODebugContext* /*debug*/) override {
    IOStatus status = disk_.Admit(Io::kOpen, path);
    if (status.ok()) *directory = std::make_unique<FaultyDirectory>(At(path));
    return status;
  }
  IOStatus GetChildren(const std::string& path, const IOOptions& options, std::vector<std::string>* names,
                       IODebugContext* debug) override {
    return At(path).Try(Io::kOpen, [&] { return target()->GetChildren(path, options, names, debug); });
  }
  IOStatus GetFileSize(const std::string& path, const IOOptions& options, std::uint64_t* size,
                       IODebugContext* debug) override {
    return At(path).Try(Io::kStat, [&] { return target()->GetFileSize(path, options, size, debug); });
  }
  IOStatus GetFreeSpace(const std::string& path, const IOOptions& options, std::uint64_t* bytes,
                        IODebugContext* debug) override {
    *bytes = 0;
    return disk_.full() ? IOStatus::OK() : target()->GetFreeSpace(path, options, bytes, debug);
  }
  IOStatus DeleteFile(const std::string& path, const IOOptions& options, IODebugContext* debug) override {
    return At(path).Try(Io::kRemove, [&] { return target()->DeleteFile(path, options, debug); });
  }
  IOStatus LinkFile(const std::string& from, const std::string& to, const IOOptions& options,
                    IODebugContext* debug) override {
    IOStatus status = At(to).Try(Io::kCreate, [&] { return target()->LinkFile(from, to, options, debug); });
    if (status.ok()) disk_.unsynced().Linked(from, to);
    return status;
  }
  IOStatus RenameFile(const std::string& from, const std::string& to, const IOOptions& options,
                      IODebugContext* debug) override {
    const absl::StatusOr<std::string> old = files::ReadAll(to);
    IOStatus status = At(to).Try(Io::kCreate, [&] { return target()->RenameFile(from, to, options, debug); });
    if (status.ok()) disk_.unsynced().Renamed(from, to, old.ok() ? std::optional(*old) : std::nullopt);
    return status;
  }

 private:
  FaultSite At(const std::string& path) { return {.disk = disk_, .path = path}; }

  FaultyDisk& disk_;
};

}  // namespace

std::shared_ptr<rocksdb::FileSystem> MakeFaultyFileSystem(FaultyDisk& disk) {
  return std::make_shared<FaultyFileSystem>(disk);
}

}  // namespace cairn::kv::stress
