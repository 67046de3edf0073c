#include "kv/feature/recovery/objects/directory_store.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <filesystem>
#include <random>
#include <utility>

#include "kv/config/urls.h"
#include "kv/feature/recovery/objects/object_store.h"
#include "kv/feature/recovery/objects/staged_file.h"
#include "kv/feature/recovery/objects/timed_calls.h"
#include "raft/base/files.h"
#include "raft/base/unique_fd.h"

namespace cairn::kv::recovery {
namespace {

constexpr std::size_t kFilePieceBytes = 1 << 20;
constexpr std::size_t kFilesPerPage = 5000;
constexpr std::string_view kPartialPrefix = ".cairn-partial-";

// Keeps errno's codes apart from those that ObjectStore reserves.
absl::Status AsDestinationError(const absl::Status& status) {
  return absl::IsNotFound(status) || absl::IsFailedPrecondition(status)
             ? absl::UnavailableError(status.message())
             : status;
}

absl::Status FileError(int error, const char* verb, const std::string& path) {
  return AsDestinationError(absl::ErrnoToStatus(error, fmt::format("cannot {} {}", verb, path)));
}

// Includes the last slash.
std::string FolderOf(const std::string& path) { return path.substr(0, path.rfind('/') + 1); }

// Sorted. Folders end with a slash, which puts them where the names of their objects sort.
absl::StatusOr<std::vector<std::string>> FolderEntries(const std::string& path) {
  std::vector<std::string> names;
  std::error_code error;
  for (std::filesystem::directory_iterator entry(path, error), end; !error && entry != end;
       entry.increment(error)) {
    const std::string name = entry->path().filename();
    std::error_code gone;
    if (!entry->is_directory(gone)) {
      names.push_back(name);
    } else if (IsObjectName(name) && name != "lost+found") {
      names.push_back(name + "/");
    }
  }
  if (error && error.value() != ENOENT) return FileError(error.value(), "list", path);
  std::ranges::sort(names);
  return names;
}

// Each page is one timed call.
struct ObjectPage {
  std::vector<ObjectInfo> objects;
  bool more = false;
};

struct FileListing {
  absl::Status AddFolder(const std::string& folder) {
    CAIRN_ASSIGN_OR_RETURN(const std::vector<std::string> entries, FolderEntries(root + folder));
    for (const std::string& entry : entries) {
      const std::string name = folder + entry;
      if (page.more || !name.starts_with(prefix)) continue;
      if (name.ends_with('/') && (name > after || after.starts_with(name)))
        CAIRN_RETURN_IF_ERROR(AddFolder(name));
      if (name > after && IsObjectName(name)) CAIRN_RETURN_IF_ERROR(AddFile(name));
    }
    return absl::OkStatus();
  }

  absl::Status AddFile(const std::string& name) {
    const absl::StatusOr<std::uint64_t> size = files::Size(root + name);
    if (size.ok()) page.objects.push_back({.name = name, .stored_bytes = *size});
    page.more = page.objects.size() == kFilesPerPage;
    return absl::IsNotFound(size.status()) ? absl::OkStatus() : size.status();
  }

  std::string root;
  std::string prefix;
  std::string after;
  ObjectPage page = {};
};

absl::StatusOr<ObjectPage> ListFiles(FileListing listing) {
  CAIRN_RETURN_IF_ERROR(listing.AddFolder(FolderOf(listing.prefix)));
  return std::move(listing.page);
}

absl::Status DeleteFileAndEmptyFolders(const std::string& root, const std::string& name) {
  CAIRN_RETURN_IF_ERROR(RemoveFileIfPresent(root + name));
  std::filesystem::path folder = std::filesystem::path(name).parent_path();
  while (!folder.empty() && ::rmdir((root / folder).c_str()) == 0) folder = folder.parent_path();
  return absl::OkStatus();
}

absl::Status RemovePartialFiles(const std::string& folder, absl::Time before) {
  CAIRN_ASSIGN_OR_RETURN(const std::vector<std::string> entries, FolderEntries(folder));
  absl::Status status;
  for (const std::string& entry : entries) {
    const std::string path = folder + entry;
    struct stat info{};
    if (entry.ends_with('/')) status.Update(RemovePartialFiles(path, before));
    if (entry.starts_with(kPartialPrefix) && ::stat(path.c_str(), &info) == 0 &&
        absl::TimeFromTimespec(info.st_mtim) < before)
      status.Update(RemoveFileIfPresent(path));
  }
  return status;
}

// The part of a writer that a hung call keeps alive.
class PendingFile {
 public:
  PendingFile(const std::string& path, std::uint64_t expected_bytes,
              std::optional<std::uint64_t> keep_free_bytes)
      : path_(path), expected_bytes_(expected_bytes), staged_(TemporaryPath(path), keep_free_bytes) {}

  absl::Status Write(std::string_view bytes, bool last) {
    absl::Status status = std::exchange(created_, true) ? absl::OkStatus() : Create();
    if (status.ok()) status = staged_.Append(bytes);
    if (status.ok() && last) status = staged_.Sync();
    if (abandoned_) return Discard();
    if (!status.ok() || !last) return status;
    CAIRN_RETURN_IF_ERROR(files::Rename(staged_.path(), path_));
    return files::Sync(FolderOf(path_));
  }

  absl::Status Discard() { return RemoveFileIfPresent(staged_.path()); }
  // Makes a hung Write() discard the file when it continues.
  void Abandon() { abandoned_ = true; }

 private:
  // Random, because two hosts may write the same object.
  static std::string TemporaryPath(const std::string& path) {
    std::random_device random;
    return fmt::format("{}{}{:08x}{:08x}", FolderOf(path), kPartialPrefix, random(), random());
  }

  absl::Status Create() {
    absl::Status status = staged_.Create();
    if (absl::IsNotFound(status)) status = staged_.Create();  // A delete has removed the empty folder.
    return status.ok() ? staged_.Expect(expected_bytes_) : status;
  }

  const std::string path_;
  const std::uint64_t expected_bytes_;
  StagedFile staged_;
  bool created_ = false;
  std::atomic<bool> abandoned_ = false;
};

class FileObjectWriter final : public ObjectWriter {
 public:
  FileObjectWriter(TimedCalls& calls, std::shared_ptr<PendingFile> file)
      : calls_(calls), file_(std::move(file)) {}

  ~FileObjectWriter() override {
    if (file_ == nullptr) return;
    file_->Abandon();
    calls_.Call(&PendingFile::Discard, file_).IgnoreError();  // DiscardUnfinished() removes what stays.
  }

  absl::Status Append(std::string_view bytes) override {
    buffer_ += bytes;
    return buffer_.size() < kFilePieceBytes ? absl::OkStatus() : Flush(/*last=*/false);
  }

  absl::Status Commit() override {
    CAIRN_RETURN_IF_ERROR(Flush(/*last=*/true));
    file_.reset();
    return absl::OkStatus();
  }

 private:
  absl::Status Flush(bool last) {
    return AsDestinationError(calls_.Call(&PendingFile::Write, file_, std::exchange(buffer_, {}), last));
  }

  TimedCalls& calls_;
  std::shared_ptr<PendingFile> file_;
  std::string buffer_;
};

absl::StatusOr<ObjectRange> ReadFileRange(const std::string& path, std::uint64_t offset) {
  const UniqueFd file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (!file.valid() && errno == ENOENT) return absl::NotFoundError(path + " is missing");
  struct stat info{};
  if (!file.valid() || ::fstat(file.get(), &info) != 0) return FileError(errno, "open", path);
  ObjectRange range{.object_bytes = static_cast<std::uint64_t>(info.st_size),
                    .version = fmt::format("{}.{}", info.st_mtim.tv_sec, info.st_mtim.tv_nsec)};
  if (!files::ReadAt(file.get(), offset, std::min(kFilePieceBytes, range.object_bytes), range.bytes))
    return FileError(errno, "read", path);
  return range;
}

class DirectoryStore final : public ObjectStore {
 public:
  DirectoryStore(const std::string& root, const ObjectStoreOptions& options)
      : root_(root.ends_with('/') ? root : root + "/"), options_(options), calls_(root, options.timeout) {}

  absl::StatusOr<std::unique_ptr<ObjectWriter>> Write(const std::string& name,
                                                      std::uint64_t expected_bytes) override {
    std::optional keep = options_.keep_free_bytes;
    if (!options_.essential_folder.empty() && name.starts_with(options_.essential_folder)) keep.reset();
    return std::make_unique<FileObjectWriter>(
        calls_, std::make_shared<PendingFile>(root_ + name, expected_bytes, keep));
  }

  absl::StatusOr<std::unique_ptr<ObjectReader>> Read(const std::string& name) override {
    return ReadInRanges(name, [this, name](std::uint64_t offset) {
      return calls_.Call(ReadFileRange, root_ + name, offset);
    });
  }

  absl::StatusOr<std::vector<ObjectInfo>> ListAll(const std::string& prefix) override {
    std::vector<ObjectInfo> all;
    for (bool more = true; more;) {
      const FileListing rest{.root = root_, .prefix = prefix, .after = all.empty() ? "" : all.back().name};
      CAIRN_ASSIGN_OR_RETURN(const ObjectPage page, calls_.Call(ListFiles, rest));
      all.insert(all.end(), page.objects.begin(), page.objects.end());
      more = page.more;
    }
    return all;
  }

  absl::StatusOr<std::vector<std::string>> ListFolders(const std::string& folder) override {
    CAIRN_ASSIGN_OR_RETURN(std::vector<std::string> entries, calls_.Call(FolderEntries, root_ + folder));
    std::erase_if(entries, [](const std::string& each) { return !each.ends_with('/'); });
    for (std::string& each : entries) each.pop_back();
    std::ranges::sort(entries);
    return entries;
  }

  absl::Status Delete(const std::string& name) override {
    return AsDestinationError(calls_.Call(DeleteFileAndEmptyFolders, root_, name));
  }

  absl::Status DiscardUnfinished(const std::string& folder, absl::Time before) override {
    return AsDestinationError(calls_.Call(RemovePartialFiles, root_ + folder, before));
  }

  void Cancel() override { calls_.Cancel(); }

 private:
  const std::string root_;
  const ObjectStoreOptions options_;
  TimedCalls calls_;
};

}  // namespace

std::unique_ptr<ObjectStore> MakeDirectoryStore(const std::string& root, const ObjectStoreOptions& options) {
  return std::make_unique<DirectoryStore>(root, options);
}

}  // namespace cairn::kv::recovery
