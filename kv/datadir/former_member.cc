#include "kv/datadir/former_member.h"

#include <absl/functional/function_ref.h>
#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <string_view>
#include <system_error>
#include <vector>

#include "kv/datadir/data_directory.h"
#include "kv/datadir/locked_directory.h"
#include "kv/datadir/member_folder.h"
#include "kv/datadir/repair_files.h"
#include "kv/store/directory/disk_store_directory.h"
#include "raft/base/assert.h"
#include "raft/base/files.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view kKeptPrefix = "kept-";

// Empty for a link.
std::vector<std::string> NamesIn(const std::string& folder) {
  std::vector<std::string> names;
  std::error_code error;
  if (fs::is_symlink(folder, error)) return names;
  for (fs::directory_iterator each(folder, error), end; !error && each != end; each.increment(error))
    names.push_back(each->path().filename());
  return names;
}

bool ExistsUnfollowed(const std::string& path) {
  std::error_code error;
  return fs::exists(fs::symlink_status(path, error));
}

void DeleteMatching(const std::string& folder, absl::FunctionRef<bool(std::string_view)> is_own) {
  for (const std::string& name : NamesIn(folder)) {
    if (is_own(name)) files::RemoveTree(fmt::format("{}/{}", folder, name));
  }
  std::error_code error;
  if (fs::is_directory(fs::symlink_status(folder, error)) && fs::is_empty(folder, error))
    files::RemoveTree(folder);
}

bool IsLogData(std::string_view name) { return LockedDirectory::IsLogFile(name) && name != "identity"; }

void DeletePlaceholder(const std::string& folder) {
  if (!MemberFolder(folder).HasPlaceholder()) return;
  DeleteMatching(folder + "/member/snap", [](std::string_view name) { return name == "db"; });
  DeleteMatching(folder + "/member/wal", [](std::string_view /*name*/) { return false; });
  DeleteMatching(folder + "/member", [](std::string_view name) { return name == "outdated"; });
}

absl::Status MoveToNewKept(const std::string& path, const std::string& target) {
  CAIRN_RETURN_IF_ERROR(files::MakeDirectory(target));
  std::string kept;
  for (int number = 1; kept.empty() || ExistsUnfollowed(kept); ++number)
    kept = fmt::format("{}/{}{}", target, kKeptPrefix, number);
  CAIRN_RETURN_IF_ERROR(files::Rename(path, kept));
  return files::Sync(target);
}

}  // namespace

bool HoldsMemberFiles(const std::string& folder) {
  return std::ranges::any_of(NamesIn(folder), LockedDirectory::IsLogFile) ||
         std::ranges::any_of(NamesIn(folder + "/log"), LockedDirectory::IsLogFile) ||
         std::ranges::any_of(NamesIn(folder + "/store"), DiskStoreDirectory::IsOwnEntry);
}

void DeleteMemberData(const std::string& folder) {
  if (NamesIn(folder).empty()) return;
  DeleteMemberData(folder + "/learner");
  DeleteMatching(folder + "/store", DiskStoreDirectory::IsOwnEntry);
  DeleteMatching(folder + "/log", IsLogData);
  DeleteMatching(folder, IsLogData);
}

void DeleteMemberFiles(const std::string& folder) {
  if (!NamesIn(folder).empty()) {
    DeleteMemberData(folder);
    DeleteMemberFiles(folder + "/learner");
    DeletePlaceholder(folder);
    DeleteMatching(folder + "/log",
                   [](std::string_view name) { return name == "identity" || name == "LOCK"; });
    DeleteMatching(folder, [](std::string_view name) {
      return name == "peers" || name == "lineage" || name == "damaged" || name == "repairs" ||
             name == "converting" || name == kEtcdGuardFile || name == kConversionRecord;
    });
  }
  // Last, since it shows whose files these are.
  DeleteMatching(folder, [](std::string_view name) { return name == "identity"; });
}

absl::Status KeepOtherFiles(const std::string& folder, const std::string& target) {
  // Folders that were kept earlier move as they are, or each join would nest them deeper.
  for (const std::string& name : NamesIn(folder)) {
    if (name.starts_with(kKeptPrefix))
      CAIRN_RETURN_IF_ERROR(MoveToNewKept(fmt::format("{}/{}", folder, name), target));
  }
  DeleteMatching(folder, [](std::string_view /*name*/) { return false; });
  return ExistsUnfollowed(folder) ? MoveToNewKept(folder, target) : absl::OkStatus();
}

std::uint64_t BytesBelow(const std::string& folder) {
  std::uint64_t bytes = 0;
  std::error_code error;
  for (fs::recursive_directory_iterator each(folder, error), end; !error && each != end;
       each.increment(error)) {
    std::error_code gone;
    const std::uintmax_t size = each->is_regular_file(gone) ? each->file_size(gone) : 0;
    if (!gone) bytes += size;
  }
  return bytes;
}

namespace {

constexpr const char* kMovingFolder = LockedDirectory::kFormerMemberMoving;

bool IsPresent(const std::string& path) {
  std::error_code error;
  return std::filesystem::exists(path, error);
}

// The operator's own files stay. Without its log, a member does not start; without its identity, etcd's
// files would be converted again.
std::vector<std::string> DataEntries() {
  return {"log",     "store",      "peers",  "lineage", "damaged",
          "repairs", "converting", "member", "proxy",   "converted-from-etcd",
          "identity"};
}

// The identity goes first, so that a partial log is never opened.
absl::StatusOr<std::vector<std::string>> LogEntries(const std::string& directory) {
  std::vector<std::string> names = {"identity"};
  std::error_code error;
  for (std::filesystem::directory_iterator each(directory, error), end; !error && each != end;
       each.increment(error)) {
    const std::string name = each->path().filename();
    if (LockedDirectory::IsLogFile(name)) names.push_back(name);
  }
  if (error) return absl::UnavailableError(fmt::format("cannot list {}: {}", directory, error.message()));
  return names;
}

bool HasOnlyBegun(const std::string& directory) {
  const auto owner = LockedDirectory::OwnerOf(directory);
  return owner.ok() && *owner && !(*owner)->complete;
}

bool NeverVoted(const std::string& folder, const std::string& data) {
  const auto owner = LockedDirectory::OwnerOf(folder);
  const std::optional<Members> members = ReadRecordedMembers(data);
  return HasOnlyBegun(data) ||
         (owner.ok() && *owner && members && !members->config.IsVoter((*owner)->identity.member));
}

absl::Status MoveAside(const std::string& directory, const std::vector<std::string>& names,
                       const std::string& data) {
  const std::string moving = directory + "/" + kMovingFolder;
  CAIRN_RETURN_IF_ERROR(files::MakeDirectory(moving));
  CAIRN_RETURN_IF_ERROR(files::Sync(directory));
  for (const std::string& name : names) {
    const std::string path = fmt::format("{}/{}", directory, name);
    // A log on a volume of its own, or beside the operator's files, has been emptied in place.
    if (!IsPresent(path) || (name == "log" && !LockedDirectory::HasLog(path))) continue;
    CAIRN_RETURN_IF_ERROR(files::Rename(path, fmt::format("{}/{}", moving, name)));
    CAIRN_RETURN_IF_ERROR(files::Sync(moving));
    CAIRN_RETURN_IF_ERROR(files::Sync(directory));
  }
  // An interrupted join must not displace the files of the member before it.
  std::string kept = directory + "/" + LockedDirectory::kFormerMember;
  if (!HoldsMemberFiles(moving) || HasOnlyBegun(moving)) {
    DeleteMemberFiles(moving);
    CAIRN_RETURN_IF_ERROR(KeepOtherFiles(moving, kept));
  } else {
    if (IsPresent(kept) && NeverVoted(moving, data)) kept += "/learner";
    DeleteMemberFiles(kept);
    CAIRN_RETURN_IF_ERROR(KeepOtherFiles(kept, moving));
    CAIRN_RETURN_IF_ERROR(files::Rename(moving, kept));
  }
  // The next start would move the new member's files too.
  if (IsPresent(moving)) return absl::UnavailableError("cannot remove " + moving);
  return files::Sync(directory);
}

absl::Status MoveLogAside(const std::string& directory, const std::string& data) {
  CAIRN_ASSIGN_OR_RETURN(const std::vector<std::string> names, LogEntries(directory));
  return MoveAside(directory, names, data);
}

// A mount point or a link cannot be moved as a whole, and the operator's files stay where they are.
bool MovesWithData(const std::string& data, const std::string& log) {
  std::error_code error;
  return log == data + "/log" && !std::filesystem::is_symlink(log, error) && !IsMountPoint(log) &&
         std::ranges::all_of(std::filesystem::directory_iterator(log, error), [](const auto& entry) {
           const std::string name = entry.path().filename();
           return name == "LOCK" || LockedDirectory::IsLogFile(name);
         });
}

}  // namespace

absl::Status FormerMember::Resume(const std::string& directory) {
  if (!IsPresent(directory + "/" + kMovingFolder)) return absl::OkStatus();
  CAIRN_ASSIGN_OR_RETURN(const auto lock, LockedDirectory::Open(directory, "--data-dir"));
  return MoveAside(directory, DataEntries(), directory);
}

absl::StatusOr<FormerMember> FormerMember::Open(const std::string& data, const std::string& log) {
  CAIRN_RETURN_IF_ERROR(Resume(data));
  FormerMember former;
  CAIRN_ASSIGN_OR_RETURN(former.data_, LockedDirectory::Open(data, "--data-dir"));
  const bool log_is_moving = IsPresent(log + "/" + kMovingFolder);
  if (log_is_moving || (IsPresent(log + "/identity") && !MovesWithData(data, log))) {
    CAIRN_ASSIGN_OR_RETURN(former.log_, LockedDirectory::Open(log, "--wal-dir"));
    if (log_is_moving) CAIRN_RETURN_IF_ERROR(MoveLogAside(log, data));
  }
  // A log's identity shows whose files these are, also if the data volume is lost.
  if (!IsPresent(log + "/identity") || IsPresent(data + "/" + LockedDirectory::kRestoring))
    CAIRN_RETURN_IF_ERROR(DataDirectory::CheckNotForeign(data, log, data));

  const auto owner = LockedDirectory::OwnerOf(data);
  const bool has_begun = HasOnlyBegun(data);
  for (const std::string& directory : {data, log}) {
    const auto record = LockedDirectory::OwnerOf(directory);
    if (!record.ok() && !absl::IsDataLoss(record.status())) return record.status();
    if (record.ok() && *record) former.owners_.push_back((*record)->identity);
    former.has_past_ |= IsPresent(directory + "/" + LockedDirectory::kFormerMember) ||
                        (!has_begun && IsPresent(directory + "/identity"));
  }
  former.can_start_ = owner.ok() && *owner && !has_begun && LockedDirectory::HasLog(log) &&
                      former.owners_.front().member == former.owners_.back().member;
  former.pinned_ = former.data_->pinned();
  for (const std::string& path : {data + "/identity", data + "/member", log + "/identity"})
    former.pinned_.Add(path, PinnedPaths::IfAbsent::kMustStayAbsent);
  return former;
}

absl::Status FormerMember::CheckUnchanged() const { return PinnedPaths(pinned_).Check(); }

absl::Status FormerMember::SetAside() const {
  CAIRN_RETURN_IF_ERROR(CheckUnchanged());
  for (const char* name : {"/store", "/member"}) {
    if (IsMountPoint(data_->path() + name))
      return absl::FailedPreconditionError(data_->path() + name +
                                           " is a mount point; mount the whole data directory instead");
  }
  if (log_ != nullptr) CAIRN_RETURN_IF_ERROR(MoveLogAside(log_->path(), data_->path()));
  CAIRN_RETURN_IF_ERROR(MoveAside(data_->path(), DataEntries(), data_->path()));
  CAIRN_ASSERT(!IsPresent(data_->path() + "/identity"), "{} keeps its identity", data_->path());
  return absl::OkStatus();
}

}  // namespace cairn::kv
