#include "kv/datadir/former_files.h"

#include <absl/functional/function_ref.h>
#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <string_view>
#include <system_error>
#include <vector>

#include "kv/datadir/locked_directory.h"
#include "kv/datadir/member_folder.h"
#include "kv/store/directory/disk_store_directory.h"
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

}  // namespace cairn::kv
