#include "kv/datadir/swap_marker.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>

#include <array>
#include <filesystem>

#include "kv/datadir/checksummed_file.h"
#include "kv/datadir/locked_directory.h"
#include "kv/datadir/member_folder.h"
#include "raft/base/files.h"
#include "raft/base/status.h"

namespace cairn::kv {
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

bool SetModifiedSeconds(const std::string& path, std::uint64_t seconds) {
  const std::array<timespec, 2> times = {
      {{.tv_sec = 0, .tv_nsec = UTIME_OMIT}, {.tv_sec = static_cast<time_t>(seconds), .tv_nsec = 0}}};
  return utimensat(AT_FDCWD, path.c_str(), times.data(), 0) == 0 && files::Sync(path).ok();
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

absl::Status SwapMarker::Renew() const {
  const std::optional<SwapFields> recorded = ReadSwapFields(data_, kConversionRecord);
  const bool has_files = MemberFolder(data_).HasEtcdDatabase();
  if (!recorded || (has_files && ShowsReplacement())) return absl::OkStatus();
  CAIRN_ASSIGN_OR_RETURN(const std::optional<OwnerRecord> owner, LockedDirectory::OwnerOf(data_));
  if (!owner) return absl::OkStatus();
  std::uint64_t modified = ModifiedSeconds(database());
  if (modified > 0 && modified != recorded->modified) --modified;  // Earlier than that of any copy.
  const std::string fields =
      fmt::format("database {:016x}\nincarnation {:016x}\nserial {}\nmodified {}", recorded->database,
                  owner->identity.incarnation.value(), recorded->serial + 1, modified);
  // In this order, a crash never leaves a folder that looks replaced.
  if (has_files) {
    CAIRN_RETURN_IF_ERROR(WriteFields(folder(), kSwapMarkerFile, fields));
    // Only a file's owner can set its time. Without that, the times are not compared.
    if (SetModifiedSeconds(database(), modified)) SetModifiedSeconds(marker(), modified);
  }
  return WriteFields(data_, kConversionRecord, fields);
}

}  // namespace cairn::kv
