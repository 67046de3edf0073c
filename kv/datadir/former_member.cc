#include "kv/datadir/former_member.h"

#include <fmt/format.h>

#include <filesystem>

#include "kv/datadir/data_directory.h"
#include "kv/datadir/member_folder.h"
#include "kv/datadir/repair_files.h"
#include "raft/base/assert.h"
#include "raft/base/files.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

// Marks a move in progress, and receives its files.
constexpr char kMovingFolder[] = "former-member.new";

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
    if (name != "LOCK" && name != "lost+found" && !name.starts_with(LockedDirectory::kFormerMember))
      names.push_back(name);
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
    // A log on a volume of its own has been emptied in place.
    if (!IsPresent(path) || (name == "log" && !LockedDirectory::HasContent(path))) continue;
    CAIRN_RETURN_IF_ERROR(files::Rename(path, fmt::format("{}/{}", moving, name)));
    CAIRN_RETURN_IF_ERROR(files::Sync(moving));
    CAIRN_RETURN_IF_ERROR(files::Sync(directory));
  }
  // An interrupted join must not displace the files of the member before it.
  std::string kept = directory + "/" + LockedDirectory::kFormerMember;
  if (!LockedDirectory::HasContent(moving) || HasOnlyBegun(moving)) {
    for (const std::string& name : names) files::RemoveTree(fmt::format("{}/{}", moving, name));
    files::RemoveTree(moving);
  } else {
    if (IsPresent(kept) && NeverVoted(moving, data)) kept += "/learner";
    files::RemoveTree(kept);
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

// A mount point or a link cannot be moved as a whole.
bool MovesWithData(const std::string& data, const std::string& log) {
  std::error_code error;
  return log == data + "/log" && !std::filesystem::is_symlink(log, error) && !IsMountPoint(log);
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
  former.can_start_ = owner.ok() && *owner && !has_begun && LockedDirectory::HasContent(log) &&
                      former.owners_.front().member == former.owners_.back().member;
  return former;
}

absl::Status FormerMember::SetAside() const {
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
