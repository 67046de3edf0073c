#include "kv/datadir/member_folder.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>

#include <filesystem>
#include <optional>

#include "kv/datadir/checksummed_file.h"
#include "kv/datadir/locked_directory.h"
#include "raft/base/checksum.h"
#include "raft/base/files.h"
#include "raft/base/status.h"
#include "raft/log/posix_disk.h"

namespace cairn::kv {
namespace {

constexpr char kEtcdDatabase[] = "member/snap/db";
constexpr char kRetiredField[] = "\nretired";  // In the conversion record, while `member` has etcd's files.
constexpr char kPlaceholderNote[] =
    "This is a data directory of cairn, which etcd cannot use. The data is beside 'member', not in it.\n"
    "To back it up or to go back to etcd, run 'etcdctl snapshot save', and restore into a new directory.";

struct Placeholder {
  std::uint64_t incarnation = 0;
  std::uint64_t serial = 0;
  std::string note = {};
};

std::optional<Placeholder> ReadPlaceholder(const std::string& directory, const char* name) {
  const std::string fields = ReadFields(directory, name).value_or("");
  std::string_view rest = fields;
  Placeholder found;
  if (!TakeField(rest, "placeholder", 16, found.incarnation) || !TakeField(rest, "serial", 10, found.serial))
    return std::nullopt;
  found.note = rest;
  return found;
}

}  // namespace

bool IsMountPoint(const std::string& path) {
  struct statx own{};
  struct statx parent{};
  if (statx(AT_FDCWD, path.c_str(), 0, 0, &own) != 0) return false;
  if ((own.stx_attributes_mask & STATX_ATTR_MOUNT_ROOT) != 0)
    return (own.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0;
  // Before Linux 5.8.
  return statx(AT_FDCWD, (path + "/..").c_str(), 0, 0, &parent) == 0 &&
         (own.stx_dev_major != parent.stx_dev_major || own.stx_dev_minor != parent.stx_dev_minor);
}

Placement PlacementOf(const std::string& path) {
  std::error_code error;
  const std::filesystem::path real =
      (std::filesystem::weakly_canonical(std::filesystem::absolute(path, error), error) / "").parent_path();
  std::filesystem::path mount = real;
  while (mount.has_relative_path() && !IsMountPoint(mount)) mount = mount.parent_path();
  return {.path = real, .mount_point = mount};
}

bool MemberFolder::Has(const char* name) const {
  std::error_code error;
  return std::filesystem::exists(data_ + "/" + name, error);
}

bool MemberFolder::HasPlaceholder() const {
  std::string start;
  return files::ReadAt(data_ + "/" + kEtcdDatabase, 0, kPlaceholderStart.size(), start).ok() &&
         start == kPlaceholderStart;
}

bool MemberFolder::HasEtcdDatabase() const { return Has(kEtcdDatabase) && !HasPlaceholder(); }
bool MemberFolder::WasDeletedAfterSwap() const { return Has(kConversionRecord) && !Has("member"); }
bool MemberFolder::WasEmptiedAfterSwap() const { return Has(kConversionRecord) && !Has(kEtcdDatabase); }

absl::Status MemberFolder::CheckSameVolume() const {
  // Not member/wal: with only that on its own disk, etcd's database was in the data directory too.
  for (const std::string& path : {data_ + "/member", data_ + "/member/snap"}) {
    std::error_code error;
    if (!IsMountPoint(path) && !std::filesystem::is_symlink(path, error)) continue;
    return absl::FailedPreconditionError(fmt::format(
        "{0} is a mount point or a link, but cairn keeps its data beside it in {1}, which may not be "
        "persistent; put all of {1} on the volume, with 'member' as a plain folder in it",
        path, data_));
  }
  return absl::OkStatus();
}

absl::Status MemberFolder::Changed(const char* how) const {
  return absl::FailedPreconditionError(fmt::format(
      "{0}/member {1}, but cairn's data beside it is unchanged. To reset or restore this member, empty or "
      "replace all of {0} and of a separate --wal-dir. To keep cairn's data, move {0}/member and {0}/{2} "
      "away",
      data_, how, kEtcdGuardFile));
}

absl::Status MemberFolder::CheckUnchanged() const {
  if (!Has("identity")) {
    if (!HasPlaceholder() || Has(LockedDirectory::kRestoring)) return absl::OkStatus();
    return absl::FailedPreconditionError(fmt::format(
        "{0}/member is only cairn's placeholder, and the data that was beside it is missing; move "
        "or mount the whole data directory, or empty {0} and restore a snapshot into it",
        data_));
  }
  // What `mv NEW/member DATA-DIR/member` gives if the target exists.
  if (Has("member/member") && HasPlaceholder()) return Changed("has another 'member' in it");
  const bool converted = Has(kConversionRecord);
  if (HasEtcdDatabase())
    return converted ? absl::OkStatus() : Changed("has files of etcd, which ran or was restored there");
  const std::optional<Placeholder> recorded = ReadPlaceholder(data_, kEtcdGuardFile);
  // Deleting etcd's files to free their space is no change.
  const bool had_etcd_files = ReadFields(data_, kConversionRecord).value_or("").ends_with(kRetiredField);
  if (recorded && !had_etcd_files && !(Has(kEtcdDatabase) && Has("member/wal")))
    return Changed("or a part of it was deleted");
  if (!HasPlaceholder()) return absl::OkStatus();
  CAIRN_ASSIGN_OR_RETURN(const std::optional<OwnerRecord> owner, LockedDirectory::OwnerOf(data_));
  const std::optional<Placeholder> found = ReadPlaceholder(data_ + "/member/snap", "db");
  if (!found || !owner || found->incarnation != owner->identity.incarnation.value())
    return Changed("was replaced with the placeholder of another data directory");
  if (recorded && found->serial < recorded->serial)
    return Changed("was replaced with an earlier copy, which is only a placeholder");
  return absl::OkStatus();
}

absl::Status MemberFolder::RenewPlaceholder() const {
  // Under a running member this is no reset, but an operator who frees the space of etcd's files again.
  if (!WasDeletedAfterSwap()) CAIRN_RETURN_IF_ERROR(CheckUnchanged());
  CAIRN_ASSIGN_OR_RETURN(const std::optional<OwnerRecord> owner, LockedDirectory::OwnerOf(data_));
  if (!owner || HasEtcdDatabase()) return absl::OkStatus();
  const std::string note = ReadPlaceholder(data_, kEtcdGuardFile).value_or(Placeholder()).note;
  return WritePlaceholder(owner->identity.incarnation, HasRetiredDatabase() ? note : "");
}

absl::Status MemberFolder::RetireEtcdDatabase(std::string_view note) const {
  CAIRN_ASSIGN_OR_RETURN(const std::optional<OwnerRecord> owner, LockedDirectory::OwnerOf(data_));
  if (!owner) return absl::FailedPreconditionError(data_ + " has no identity file");
  CAIRN_RETURN_IF_ERROR(files::Rename(data_ + "/" + kEtcdDatabase, data_ + "/" + kRetiredEtcdDatabase));
  CAIRN_RETURN_IF_ERROR(files::Sync(data_ + "/member/snap"));  // Before another file takes the name.
  return WritePlaceholder(owner->identity.incarnation, fmt::format("{}\n{}", kPlaceholderNote, note));
}

absl::Status MemberFolder::WritePlaceholder(raft::Incarnation incarnation, std::string_view note) const {
  const std::uint64_t serial = ReadPlaceholder(data_, kEtcdGuardFile).value_or(Placeholder()).serial + 1;
  const std::string fields = fmt::format("placeholder {:016x}\nserial {}\n{}", incarnation.value(), serial,
                                         note.empty() ? kPlaceholderNote : note);
  files::Announce(data_);
  CAIRN_RETURN_IF_ERROR(raft::MakeDirectories(data_ + "/member/wal"));
  CAIRN_RETURN_IF_ERROR(raft::MakeDirectories(data_ + "/member/snap"));
  // The record comes second, so that a crash never leaves a placeholder that looks deleted or outdated.
  CAIRN_RETURN_IF_ERROR(WriteFields(data_ + "/member/snap", "db", fields));
  CAIRN_RETURN_IF_ERROR(WriteFields(data_, kEtcdGuardFile, fields));
  if (!Has(kConversionRecord)) return absl::OkStatus();
  // From now on every database of etcd counts as a change, and an earlier release accepts the placeholder.
  CAIRN_ASSIGN_OR_RETURN(const std::string written, files::ReadAll(data_ + "/" + kEtcdDatabase));
  return WriteFields(
      data_, kConversionRecord,
      fmt::format("database {:016x}{}", Checksum(written), HasRetiredDatabase() ? kRetiredField : ""));
}

namespace {

// The content of both the marker and the conversion record.
struct SwapFields {
  std::uint64_t database = 0;
  std::uint64_t incarnation = 0;
  std::uint64_t serial = 0;  // 0 until the first marker is written.
  std::uint64_t modified = 0;
};

std::optional<SwapFields> ReadSwapFields(const std::string& directory, const char* name) {
  const std::string text = ReadFields(directory, name).value_or("") + "\n";
  std::string_view rest = text;
  SwapFields found;
  if (!TakeField(rest, "database", 16, found.database)) return std::nullopt;
  if (TakeField(rest, "incarnation", 16, found.incarnation) && TakeField(rest, "serial", 10, found.serial) &&
      TakeField(rest, "modified", 10, found.modified))
    return found;
  return SwapFields{.database = found.database};
}

// Whole seconds, because tar keeps no more.
std::uint64_t ModifiedSeconds(const std::string& path) {
  struct stat info{};
  return stat(path.c_str(), &info) == 0 ? static_cast<std::uint64_t>(info.st_mtime) : 0;
}

}  // namespace

bool SwapMarker::ShowsReplacement() const {
  const std::optional<SwapFields> recorded = ReadSwapFields(data_, kConversionRecord);
  if (!recorded || recorded->serial == 0) return false;
  const std::optional<SwapFields> found = ReadSwapFields(folder(), kSwapMarkerFile);
  if (!found || found->incarnation != recorded->incarnation || found->serial < recorded->serial) return true;
  // What `mv COPY/member DATA-DIR/member` gives.
  if (std::error_code error; std::filesystem::exists(folder() + "/member", error)) return true;
  // Copying over the files leaves the marker. A copy of the whole directory keeps both times or neither.
  return ModifiedSeconds(marker()) == found->modified && ModifiedSeconds(database()) != found->modified;
}

std::optional<std::uint64_t> SwapMarker::MarkedDatabase() const {
  const std::optional<SwapFields> found = ReadSwapFields(folder(), kSwapMarkerFile);
  return found ? std::optional(found->database) : std::nullopt;
}

}  // namespace cairn::kv
