#include "kv/datadir/locked_directory.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <system_error>
#include <utility>

#include "kv/datadir/checksummed_file.h"
#include "raft/base/space_need.h"
#include "raft/base/status.h"
#include "raft/log/format.h"
#include "raft/log/metadata.h"
#include "raft/log/posix_disk.h"
#include "raft/log/rebuild.h"

namespace cairn::kv {
namespace {

constexpr char kStorageReplaced[] = "cairn/storage-replaced";  // A status payload key.

}  // namespace

bool IsStorageReplaced(const absl::Status& status) { return status.GetPayload(kStorageReplaced).has_value(); }

void PinnedPaths::Add(std::string path, IfAbsent if_absent) {
  Pin& pin = pins_.emplace_back(Pin{.path = std::move(path), .if_absent = if_absent, .file = {}});
  if (struct stat found{}; ::stat(pin.path.c_str(), &found) == 0) pin.file = {found.st_dev, found.st_ino};
}

void PinnedPaths::Add(const PinnedPaths& others) {
  pins_.insert(pins_.end(), others.pins_.begin(), others.pins_.end());
}

std::vector<std::string> PinnedPaths::Directories() const {
  std::vector<std::string> directories;
  directories.reserve(pins_.size());
  for (const Pin& pin : pins_) directories.push_back(pin.path.substr(0, pin.path.rfind('/')));
  return directories;
}

absl::Status PinnedPaths::Check() {
  for (Pin& pin : pins_) {
    std::optional<FileId> now;
    if (struct stat found{}; ::stat(pin.path.c_str(), &found) == 0) {
      now = {found.st_dev, found.st_ino};
    } else if (errno != ENOENT && errno != ENOTDIR) {
      continue;
    }
    if (!pin.file && pin.if_absent == IfAbsent::kPinOnceItExists) pin.file = now;
    if (now == pin.file) continue;
    absl::Status status = absl::FailedPreconditionError(
        fmt::format("{} is no longer the storage that this member opened: a volume was mounted or unmounted "
                    "there, or the directory was replaced or deleted",
                    pin.path.ends_with("/LOCK") ? pin.path.substr(0, pin.path.rfind('/')) : pin.path));
    status.SetPayload(kStorageReplaced, absl::Cord());
    return status;
  }
  return absl::OkStatus();
}

namespace {

namespace fs = std::filesystem;

constexpr std::uint64_t kIdentityFormat = 1;
constexpr const char* kIdentityFile = "identity";
constexpr const char* kLockFile = "LOCK";
constexpr std::string_view kOfFlags = "cluster-of-flags";
constexpr std::string_view kLog = "log";

absl::Status SystemError(int error, const std::string& path, std::string_view doing) {
  const std::string message = fmt::format("{} {}: {}", doing, path, std::generic_category().message(error));
  switch (error) {
    case EACCES:
    case EPERM:
      return absl::PermissionDeniedError(
          fmt::format("{}; the directory must belong to the user that runs cairnd", message));
    case ENOSPC:
    case EDQUOT:
      return absl::ResourceExhaustedError(fmt::format("{}; free some space and start again", message));
    case EROFS:
      return absl::PermissionDeniedError(fmt::format("{}; cairnd has to write there", message));
    default:
      return absl::UnavailableError(message);
  }
}

// Adds advice for the operator to an error from creating a directory.
absl::Status WithAdvice(const absl::Status& error, const std::string& path) {
  std::string_view advice;
  if (absl::IsPermissionDenied(error)) advice = "; the user that runs cairnd needs permission to create it";
  if (absl::IsResourceExhausted(error)) advice = "; free some space and start again";
  return {error.code(), fmt::format("cannot make {}: {}{}", path, MessageOf(error), advice)};
}

absl::StatusOr<UniqueFd> Lock(const std::string& path, std::string_view flag) {
  const std::string name = path + "/" + kLockFile;
  UniqueFd lock(files::Persist(name, 0, files::Need::kOptional,
                               [&] { return open(name.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600); }));
  if (!lock.valid()) return SystemError(errno, name, "cannot open");
  if (flock(lock.get(), LOCK_EX | LOCK_NB) == 0) return lock;
  if (errno != EWOULDBLOCK) return SystemError(errno, name, "cannot lock");
  return absl::FailedPreconditionError(fmt::format(
      "{} is in use by another cairnd; stop that one, or give this one a {} of its own", path, flag));
}

std::string Encode(const OwnerRecord& owner) {
  const DirectoryOwner& identity = owner.identity;
  std::string text =
      fmt::format("format {}\ncluster {:016x}\nmember {:016x}\nincarnation {:016x}\nstate {}\n",
                  kIdentityFormat, identity.cluster.value(), identity.member.value(),
                  identity.incarnation.value(), owner.complete ? "complete" : "begun");
  if (owner.cluster_of_flags) text += fmt::format("{} {:016x}\n", kOfFlags, owner.cluster_of_flags->value());
  if (owner.log) text += fmt::format("{} {:016x}\n", kLog, owner.log->value());
  return text;
}

absl::StatusOr<OwnerRecord> Decode(std::string_view text, const std::string& path) {
  CAIRN_ASSIGN_OR_RETURN(std::string_view rest, FieldsOf(text, kIdentityFormat, path));
  std::uint64_t cluster = 0;
  std::uint64_t member = 0;
  std::uint64_t incarnation = 0;
  if (!TakeField(rest, "cluster", 16, cluster) || !TakeField(rest, "member", 16, member) ||
      !TakeField(rest, "incarnation", 16, incarnation)) {
    return Corruption(path, text.size() - rest.size(), "an id is missing");
  }
  OwnerRecord owner{.identity = {.cluster = raft::ClusterId{cluster},
                                 .member = raft::NodeId{member},
                                 .incarnation = raft::Incarnation{incarnation}},
                    .complete = rest.starts_with("state complete\n")};
  rest = rest.substr(std::min(rest.find('\n'), rest.size() - 1) + 1);
  std::uint64_t of_flags = 0;
  if (TakeField(rest, kOfFlags, 16, of_flags)) owner.cluster_of_flags = raft::ClusterId{of_flags};
  std::uint64_t log = 0;
  if (TakeField(rest, kLog, 16, log)) owner.log = raft::Incarnation{log};
  return owner;
}

}  // namespace

LockedDirectory::LockedDirectory(std::string path, UniqueFd lock)
    : path_(std::move(path)), lock_(std::move(lock)) {
  pinned_.Add(path_ + "/" + kLockFile);
}

absl::StatusOr<std::unique_ptr<LockedDirectory>> LockedDirectory::Open(const std::string& path,
                                                                       std::string_view flag) {
  if (const absl::Status made = raft::MakeDirectories(path); !made.ok()) return WithAdvice(made, path);
  if (access(path.c_str(), R_OK | W_OK | X_OK) != 0) return SystemError(errno, path, "cannot use");
  CAIRN_ASSIGN_OR_RETURN(UniqueFd lock, Lock(path, flag));
  return std::unique_ptr<LockedDirectory>(new LockedDirectory(path, std::move(lock)));
}

absl::StatusOr<std::optional<OwnerRecord>> LockedDirectory::OwnerOf(const std::string& path) {
  const std::string name = path + "/" + kIdentityFile;
  std::error_code error;
  if (!fs::exists(name, error)) return std::nullopt;
  CAIRN_ASSIGN_OR_RETURN(const std::unique_ptr<raft::PosixDisk> disk, raft::PosixDisk::Open(path));
  CAIRN_ASSIGN_OR_RETURN(const std::string text, ReadChecksummed(*disk, kIdentityFile));
  return Decode(text, name);
}

absl::Status LockedDirectory::WriteOwner(const OwnerRecord& owner) const {
  CAIRN_ASSIGN_OR_RETURN(const std::unique_ptr<raft::PosixDisk> disk, raft::PosixDisk::Open(path_));
  CAIRN_RETURN_IF_ERROR(PinnedPaths(pinned_).Check());  // `disk` must be the directory that is locked.
  return ReplaceChecksummed(*disk, kIdentityFile, Encode(owner));
}

bool LockedDirectory::HasContent(const std::string& path) {
  std::error_code error;
  for (const fs::directory_entry& entry : fs::directory_iterator(path, error)) {
    const std::string name = entry.path().filename();
    if (name != kLockFile && name != "lost+found" && name != kFormerMember &&
        name != std::string(kIdentityFile) + ".new")
      return true;
  }
  return false;
}

bool LockedDirectory::HasLog(const std::string& path) {
  std::error_code error;
  if (!fs::exists(path + "/" + kFormerMember, error)) return HasContent(path);
  return std::ranges::any_of(fs::directory_iterator(path, error), [](const fs::directory_entry& entry) {
    const std::string name = entry.path().filename();
    return IsLogFile(name) && name != std::string(kIdentityFile) + ".new";
  });
}

bool LockedDirectory::IsLogFile(std::string_view name) {
  if (raft::GenerationOf(name) || raft::SpareNumberOf(name)) return true;
  if (name.ends_with(".new")) name.remove_suffix(4);
  return name == kIdentityFile || name == raft::kLogMetadataFile || name == raft::kDamagedSegmentFile ||
         name == raft::kRebuiltSegmentFile;
}

}  // namespace cairn::kv
