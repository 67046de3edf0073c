#include "kv/datadir/copy_file.h"

#include <fmt/format.h>

#include "kv/datadir/checksummed_file.h"
#include "kv/datadir/locked_directory.h"

namespace cairn::kv {
namespace {

constexpr const char* kCopyFile = "copy";

std::string CopiedIdentityOf(const DirectoryOwner& identity) {
  return fmt::format("cluster {:016x}\nincarnation {:016x}\n", identity.cluster.value(),
                     identity.incarnation.value());
}

absl::Status CopyError(const std::string& directory, raft::NodeId member, std::string_view evidence) {
  return absl::FailedPreconditionError(fmt::format(
      "{0} is a copy of the data directory of member {1:x}: {2}. To make a separate cluster of it, start it "
      "once with --force-new-cluster. If it is the member's own, delete {0}/{3}",
      directory, member.value(), evidence, kCopyFile));
}

}  // namespace

absl::Status CheckNotACopy(const std::string& directory) {
  const absl::StatusOr<std::string> fields = ReadFields(directory, kCopyFile);
  if (!fields.ok() && !absl::IsDataLoss(fields.status())) return absl::OkStatus();
  const std::optional<OwnerRecord> owner = LockedDirectory::OwnerOf(directory).value_or(std::nullopt);
  if (!owner) return absl::OkStatus();
  if (!fields.ok()) return CopyError(directory, owner->identity.member, "an earlier start found that");
  const std::string identity = CopiedIdentityOf(owner->identity);
  if (!fields->starts_with(identity)) return absl::OkStatus();
  return CopyError(directory, owner->identity.member,
                   "an earlier start found that " + fields->substr(identity.size()));
}

}  // namespace cairn::kv
