#include "kv/datadir/directory_check.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <memory>
#include <system_error>

#include "kv/datadir/locked_directory.h"
#include "kv/datadir/repair_files.h"
#include "kv/store/directory/disk_store_directory.h"
#include "raft/base/status.h"
#include "raft/log/posix_disk.h"
#include "raft/log/recovery.h"

namespace cairn::kv {
namespace {

// Skips duplicates: a damaged segment is found both by its own check and by the recovery of the whole log.
void AddDamage(DirectoryCheck& check, const std::string& where, const absl::Status& status) {
  std::string message = fmt::format("{}/{}", where, MessageOf(status));
  if (!std::ranges::contains(check.damage, message)) {
    check.damage.push_back(std::move(message));
  }
}

absl::Status CheckLog(const std::string& directory, DirectoryCheck& check) {
  CAIRN_ASSIGN_OR_RETURN(const std::unique_ptr<raft::PosixDisk> disk, raft::PosixDisk::Open(directory));
  CAIRN_ASSIGN_OR_RETURN(const std::vector<std::string> sealed, raft::SealedSegments(*disk));
  for (const std::string& segment : sealed) {
    const absl::Status status = raft::CheckSealedSegment(*disk, segment);
    if (absl::IsDataLoss(status)) AddDamage(check, directory, status);
  }
  const absl::StatusOr<raft::RecoveredLog> whole = raft::Recover(*disk);
  if (whole.ok()) {
    check.segments = whole->segments.size();
    if (whole->contents.torn_tail) check.notes.push_back(*whole->contents.torn_tail);
    check.last_entry = whole->contents.last();
    return absl::OkStatus();
  }
  if (!absl::IsDataLoss(whole.status())) return whole.status();
  check.segments = sealed.size() + 1;
  AddDamage(check, directory, whole.status());
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<DirectoryCheck> CheckDirectory(const std::string& directory,
                                              const std::string& log_directory) {
  const std::string log = log_directory.empty() ? directory + "/log" : log_directory;
  std::error_code error;
  for (const std::string& path : {directory + "/identity", log, directory + "/store"}) {
    if (std::filesystem::exists(path, error)) continue;
    return absl::NotFoundError(fmt::format("{} is not there: {} holds no member's data", path, directory));
  }
  CAIRN_ASSIGN_OR_RETURN(const std::unique_ptr<LockedDirectory> locked,
                         LockedDirectory::Open(directory, "--data-dir"));
  DirectoryCheck check;
  const absl::Status owner = locked->ReadOwner().status();
  if (absl::IsDataLoss(owner)) check.damage.emplace_back(MessageOf(owner));
  const absl::StatusOr<DamageFinding> finding = ReadFinding(directory);
  if (finding.ok() && !finding->text.empty()) {
    check.notes.push_back("the member had quarantined itself: " + finding->text);
  }
  CAIRN_RETURN_IF_ERROR(CheckLog(log, check));
  const absl::StatusOr<StoreCheck> store = CheckStore(directory + "/store");
  if (absl::IsDataLoss(store.status())) {
    check.damage.emplace_back(MessageOf(store.status()));
  } else if (!store.ok()) {
    return store.status();
  } else {
    check.tables = store->tables;
    check.damage.insert(check.damage.end(), store->damage.begin(), store->damage.end());
  }
  return check;
}

}  // namespace cairn::kv
