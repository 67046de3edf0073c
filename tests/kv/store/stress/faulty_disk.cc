#include "tests/kv/store/stress/faulty_disk.h"

#include <rocksdb/file_system.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <filesystem>
#include <fstream>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

#include "kv/store/rocksdb/rocks_bulk_write.h"
#include "kv/store/rocksdb/rocks_options.h"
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

// The real file system, except that it asks `disk` before each operation and only records syncs.
std::shared_ptr<rocksdb::FileSystem> MakeFaultyFileSystem(FaultyDisk& disk) {
  return std::make_shared<FaultyFileSystem>(disk);
}

}  // namespace

void UnsyncedChanges::Add(NewName name, std::shared_ptr<File> file) {
  files_[name.path] = std::move(file);
  const std::string directory = std::filesystem::path(name.path).parent_path();
  names_[directory].push_back(std::move(name));
}

std::shared_ptr<UnsyncedChanges::File> UnsyncedChanges::Created(const std::string& path) {
  auto file = std::make_shared<File>();
  const absl::MutexLock lock(&mu_);
  Add({.path = path}, file);
  return file;
}

void UnsyncedChanges::Linked(const std::string& from, const std::string& to) {
  const absl::MutexLock lock(&mu_);
  Add({.path = to}, files_[from]);
}

void UnsyncedChanges::Renamed(const std::string& from, const std::string& to,
                              std::optional<std::string> replaced) {
  const absl::MutexLock lock(&mu_);
  Add({.path = to, .replaced = std::move(replaced)}, files_[from]);
}

void UnsyncedChanges::DirectorySynced(const std::string& directory) {
  const absl::MutexLock lock(&mu_);
  names_.erase(directory);
}

void UnsyncedChanges::Lose(Rng& rng) {
  const absl::MutexLock lock(&mu_);
  for (const auto& [path, file] : std::exchange(files_, {})) {
    if (file == nullptr || file->synced == file->size || !std::filesystem::exists(path)) continue;
    if (rng.Chance(1, 2)) file->size = rng.Between(file->synced, file->size);
    std::filesystem::resize_file(path, file->size);
    constexpr std::uint64_t kSectorBytes = 512;
    std::fstream bytes(path);
    for (std::uint64_t at = file->synced, end = 0; at < file->size; at = end) {
      end = std::min(file->size, (at / kSectorBytes + 1) * kSectorBytes);
      if (rng.Chance(1, 3)) bytes.seekp(static_cast<std::streamoff>(at)) << std::string(end - at, '\0');
    }
  }
  for (auto& [directory, names] : std::exchange(names_, {})) {
    for (const std::size_t kept = rng.Between(0, names.size()); names.size() > kept; names.pop_back()) {
      std::filesystem::remove_all(names.back().path);
      if (names.back().replaced) std::ofstream(names.back().path) << *names.back().replaced;
    }
  }
}

namespace {

class FaultyEnv final : public rocksdb::EnvWrapper {
 public:
  explicit FaultyEnv(FaultyDisk& disk)
      : EnvWrapper(NewEnvForBulkWrites(MakeFaultyFileSystem(disk))), disk_(disk) {
    file_system_ = target()->GetFileSystem();
  }

  // RocksDB sleeps for a second after each background error.
  void SleepForMicroseconds(int time) override { target()->SleepForMicroseconds(std::min(time, 5000)); }
  rocksdb::Status GetCurrentTime(std::int64_t* time) override {
    disk_.Jitter();
    return target()->GetCurrentTime(time);
  }

 private:
  FaultyDisk& disk_;
};

}  // namespace

FaultyDisk::FaultyDisk(std::uint64_t seed) : rng_(seed), env_(std::make_unique<FaultyEnv>(*this)) {
  SetRocksEnvForTests(env_.get());
}

FaultyDisk::~FaultyDisk() { SetRocksEnvForTests(nullptr); }

void FaultyDisk::SetPolicy(Policy policy) {
  const absl::MutexLock lock(&mu_);
  full_ = false;
  policy_ = policy ? std::make_shared<const Policy>(std::move(policy)) : nullptr;
}

void FaultyDisk::LosePower() {
  const absl::MutexLock lock(&mu_);
  unsynced_.Lose(rng_);
}

rocksdb::IOStatus FaultyDisk::Admit(Io io, const std::string& path) {
  if (path != root() && !path.starts_with(root() + "/")) return rocksdb::IOStatus::OK();
  if (io == Io::kSync) Jitter();
  const std::shared_ptr<const Policy> policy = [this] {
    const absl::MutexLock lock(&mu_);
    return policy_;
  }();
  const int error = policy != nullptr ? (*policy)(io, path) : 0;
  if (error == 0) return rocksdb::IOStatus::OK();
  // The same statuses as RocksDB's POSIX file system gives.
  const std::string context = "injected: " + path;
  const std::string text = std::generic_category().message(error);
  if (error != ENOSPC) return rocksdb::IOStatus::IOError(context, text);
  full_ = true;
  rocksdb::IOStatus status = rocksdb::IOStatus::NoSpace(context, text);
  status.SetRetryable(true);
  return status;
}

void FaultyDisk::Jitter() {
  // RocksDB's own threads come here several times for each file, and would do little but sleep.
  thread_local std::uint64_t slept = 0;
  thread_local std::chrono::steady_clock::time_point last;
  const std::uint64_t most = jitter_;
  if (most == 0 || Below(2) == 0) return;
  if (std::chrono::steady_clock::now() < last + std::chrono::microseconds(slept)) return;
  slept = Below(most);
  std::this_thread::sleep_for(std::chrono::microseconds(slept));
  last = std::chrono::steady_clock::now();
}

std::uint64_t FaultyDisk::Below(std::uint64_t bound) {
  const absl::MutexLock lock(&mu_);
  return rng_.Below(bound);
}

}  // namespace cairn::kv::stress
