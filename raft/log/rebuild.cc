#include "raft/log/rebuild.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "raft/base/status.h"
#include "raft/log/metadata.h"
#include "raft/log/recovery.h"
#include "raft/log/segment.h"

namespace cairn::raft {
namespace {

absl::Status CheckSegments(Disk& disk, std::optional<Index> applied = std::nullopt) {
  CAIRN_ASSIGN_OR_RETURN(const RecoveredLog found, Recover(disk));
  // Lost first segments look like released ones, except for the gap. Without metadata the segments hold the
  // only copy of the vote, and stay until a later repair has closed the gap.
  if (applied && found.contents.base.index > *applied) {
    CAIRN_ASSIGN_OR_RETURN(const std::optional<LogMetadata> metadata, ReadLogMetadata(disk));
    if (metadata) return absl::DataLossError("the first segment is missing");
  }
  return found.segments.empty() ? absl::DataLossError("there is no segment") : absl::OkStatus();
}

absl::StatusOr<LogMetadata> RequireMetadata(Disk& disk) {
  CAIRN_ASSIGN_OR_RETURN(const std::optional<LogMetadata> metadata, ReadLogMetadata(disk));
  if (metadata) return *metadata;
  return absl::DataLossError(
      fmt::format("term and vote are lost: the log is damaged, and its file '{}' is missing or damaged too",
                  kLogMetadataFile));
}

// Returns the highest generation removed.
absl::StatusOr<Generation> RemoveSegments(Disk& disk, std::string_view damage) {
  CAIRN_ASSIGN_OR_RETURN(const std::vector<std::string> names, disk.List());
  Generation highest;
  for (const std::string& name : names) {
    const std::optional<Generation> generation = GenerationOf(name);
    if (!generation) continue;
    highest = *generation;
    CAIRN_RETURN_IF_ERROR(damage.starts_with(name) ? disk.Rename(name, kDamagedSegmentFile)
                                                   : disk.Remove(name));
  }
  CAIRN_RETURN_IF_ERROR(disk.SyncDirectory());
  return highest;
}

}  // namespace

absl::Status CheckVoteIsKnown(Disk& disk) {
  absl::Status metadata = RequireMetadata(disk).status();
  if (const auto file = disk.Open(kLogMetadataFile, {}); metadata.ok() && file.ok()) return (*file)->Sync();
  if (!absl::IsDataLoss(metadata)) return metadata;
  const absl::Status segments = CheckSegments(disk);
  return absl::IsDataLoss(segments) ? metadata : segments;
}

absl::Status RebuildLog(Disk& disk, const EntryId& base) {
  absl::Status damage = CheckSegments(disk, base.index);
  // An interrupted rebuild may have removed the damaged segment, and a power loss would bring it back.
  if (damage.ok()) return disk.SyncDirectory();
  if (!absl::IsDataLoss(damage)) return damage;
  CAIRN_ASSIGN_OR_RETURN(const LogMetadata metadata, RequireMetadata(disk));
  CAIRN_ASSIGN_OR_RETURN(const Generation highest, RemoveSegments(disk, MessageOf(damage)));

  // A segment without a salt takes no batches, so it can be small: the first write begins a regular one.
  const std::string temporary = kRebuiltSegmentFile;
  {
    CAIRN_ASSIGN_OR_RETURN(const std::unique_ptr<File> file, disk.Open(temporary, {.create = true}));
    CAIRN_RETURN_IF_ERROR(WriteZeroes(*file, 0, 2 * kSegmentHeaderBytes));
  }
  return Segment::Begin(disk, temporary,
                        {.generation = Next(std::max(highest, metadata.generation)),
                         .salt = kNoSalt,
                         .resets_log = true,
                         .first_batch = metadata.next_batch,
                         .before = base,
                         .hard_state = metadata.hard_state})
      .status();
}

}  // namespace cairn::raft
