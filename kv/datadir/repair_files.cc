#include "kv/datadir/repair_files.h"

#include <absl/strings/escaping.h>
#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <string_view>

#include "kv/datadir/checksummed_file.h"
#include "kv/store/schema/schema.h"
#include "raft/base/files.h"
#include "raft/base/status.h"
#include "raft/log/posix_disk.h"

namespace cairn::kv {
namespace {

constexpr const char* kMembersFile = "members";
constexpr const char* kRepairsFile = "repairs";
constexpr std::uint64_t kAttemptsWithoutDelay = 3;
constexpr std::size_t kMaxCauseBytes = 2000;

}  // namespace

absl::Status RecordMembers(const std::string& directory, Members members) {
  members.removed.clear();
  members.retired.clear();
  for (MemberInfo& member : members.members) member = {.id = member.id, .peer_urls = member.peer_urls};
  const std::string encoded = absl::Base64Escape(schema::EncodeMembers(members));
  if (ReadFields(directory, kMembersFile).value_or("") == encoded) return absl::OkStatus();
  return WriteFields(directory, kMembersFile, encoded);
}

std::optional<Members> ReadRecordedMembers(const std::string& directory) {
  const absl::StatusOr<std::string> encoded = ReadFields(directory, kMembersFile);
  std::string bytes;
  if (!encoded.ok() || !absl::Base64Unescape(*encoded, &bytes)) return std::nullopt;
  absl::StatusOr<Members> members = schema::DecodeMembers(bytes);
  if (!members.ok()) return std::nullopt;
  return *std::move(members);
}

void RepairHistory::AddAttempt(absl::Time now, std::string_view why) {
  attempts = RecentAttempts(now) + 1;
  last_attempt = now;
  cause = why.substr(0, kMaxCauseBytes);
}

std::uint64_t RepairHistory::RecentAttempts(absl::Time now) const {
  // A clock that was set back must not delay a repair.
  return now >= last_attempt && now - last_attempt < absl::Hours(1) ? attempts : 0;
}

bool RepairHistory::BacksOff(absl::Time now) const { return RecentAttempts(now) >= kAttemptsWithoutDelay; }

absl::Duration RepairHistory::DelayLeft(absl::Time now) const {
  if (!BacksOff(now)) return absl::ZeroDuration();
  const auto doublings = std::min<std::uint64_t>(attempts - kAttemptsWithoutDelay, 8);
  const absl::Duration delay = std::min(absl::Seconds(10 << doublings), absl::Minutes(30));
  return std::max(last_attempt + delay - now, absl::ZeroDuration());
}

absl::Status RecordRepairHistory(const std::string& directory, const RepairHistory& history) {
  return WriteFields(directory, kRepairsFile,
                     fmt::format("completed {}\nattempts {}\ntime {}\n{}", history.completed,
                                 history.attempts, absl::ToUnixSeconds(history.last_attempt), history.cause));
}

RepairHistory ReadRepairHistory(const std::string& directory) {
  const std::string text = ReadFields(directory, kRepairsFile).value_or("");
  std::string_view rest = text;
  RepairHistory history;
  std::uint64_t time = 0;
  if (!TakeField(rest, "completed", 10, history.completed) ||
      !TakeField(rest, "attempts", 10, history.attempts) || !TakeField(rest, "time", 10, time)) {
    return {};
  }
  history.last_attempt = absl::FromUnixSeconds(static_cast<std::int64_t>(time));
  history.cause = rest;
  return history;
}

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
