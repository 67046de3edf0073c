#include "kv/datadir/finding_file.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <string_view>

#include "kv/datadir/checksummed_file.h"
#include "raft/base/files.h"
#include "raft/base/status.h"
#include "raft/log/posix_disk.h"

namespace cairn::kv {
namespace {

constexpr std::uint64_t kFindingFormat = 1;
constexpr const char* kFindingFile = "damaged";
constexpr std::string_view kDamage = "damage";
constexpr std::string_view kDivergence = "divergence";

}  // namespace

absl::Status RecordFinding(const std::string& directory, const DamageFinding& finding) {
  files::Announce(directory);
  CAIRN_ASSIGN_OR_RETURN(const std::unique_ptr<raft::PosixDisk> disk, raft::PosixDisk::Open(directory));
  std::string line = finding.text;
  std::ranges::replace(line, '\n', ' ');
  return ReplaceChecksummed(*disk, kFindingFile,
                            fmt::format("format {}\n{}\n{}\n", kFindingFormat, line,
                                        finding.kind == CorruptionKind::kDamage ? kDamage : kDivergence));
}

absl::StatusOr<DamageFinding> ReadFinding(const std::string& directory) {
  files::Announce(directory);
  CAIRN_ASSIGN_OR_RETURN(const std::unique_ptr<raft::PosixDisk> disk, raft::PosixDisk::Open(directory));
  const absl::StatusOr<std::string> text = ReadChecksummed(*disk, kFindingFile);
  if (absl::IsNotFound(text.status())) return DamageFinding();
  CAIRN_RETURN_IF_ERROR(text.status());
  CAIRN_ASSIGN_OR_RETURN(const std::string_view rest,
                         FieldsOf(*text, kFindingFormat, directory + "/" + kFindingFile));
  const std::size_t end = std::min(rest.find('\n'), rest.size());
  const bool is_damage = rest.substr(end).starts_with(fmt::format("\n{}\n", kDamage));
  return DamageFinding{.kind = is_damage ? CorruptionKind::kDamage : CorruptionKind::kDivergence,
                       .text = std::string(rest.substr(0, end))};
}

absl::Status ClearFinding(const std::string& directory) {
  files::Announce(directory);
  CAIRN_ASSIGN_OR_RETURN(const std::unique_ptr<raft::PosixDisk> disk, raft::PosixDisk::Open(directory));
  absl::Status removed = disk->Remove(kFindingFile);
  return removed.ok() || absl::IsNotFound(removed) ? disk->SyncDirectory() : removed;
}

}  // namespace cairn::kv
