#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "kv/feature/recovery/archive/target.h"
#include "kv/feature/recovery/backup/restored_directory.h"
#include "kv/model/progress.h"

namespace cairn::kv::recovery::archive {

struct ArchiveRestoreOptions {
  Members members = {};
  // Unset: the multiple of kRevisionBump that leads above every history in the catalog.
  std::optional<std::int64_t> revision_bump = {};
  // The member that is restored, and the ID that its cluster gets for a RestoredContents::checksum. They
  // identify a history that the other members of the same restore have already begun.
  raft::NodeId self = {};
  std::function<raft::ClusterId(std::uint64_t checksum)> cluster_id = {};
  Progress progress = IgnoreProgress;
  // Called with the damage before another base is tried.
  std::function<void(const absl::Status&)> on_retry = {};
  // Skips finding the target's leases and users, for a caller that reads only keys.
  bool keys_only = false;
};

// RestoreStore() for a state in an archive. Equal targets give equal stores and checksums. FailedPrecondition
// if the archive does not show which users and roles the target had. Blocks; the callbacks run on the
// caller's thread.
absl::StatusOr<RestoredContents> RestoreTarget(ObjectStore& objects, const Catalog& catalog, Target target,
                                               const std::string& directory,
                                               const ArchiveRestoreOptions& options);

struct MemberRestore {
  std::string url;
  std::string key_file;
  std::string history;
  std::optional<std::string> to;              // For ParseMoment(). Unset: the newest state.
  std::optional<std::int64_t> revision_bump;  // As in ArchiveRestoreOptions.
  Progress progress;
  std::function<void(const std::string& line)> notice;
  std::function<absl::Status(const std::string& reason)> reject_to;  // Makes the error for a wrong `to`.
};

// RestoreDirectory() from an archive, which it only reads. Blocks.
absl::StatusOr<RestoredMember> RestoreMember(const Settings& settings, const MemberRestore& request);

}  // namespace cairn::kv::recovery::archive
