#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "kv/model/progress.h"
#include "kv/recovery/backup/restored_directory.h"

namespace cairn::kv::recovery::archive {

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
