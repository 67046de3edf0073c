#pragma once

#include <absl/status/status.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "raft/base/types.h"

namespace cairn::kv {

// etcd exits if its data directory has both `member` and `proxy`, or a `proxy` that is no directory.
inline constexpr char kEtcdGuardFile[] = "proxy";
inline constexpr char kConversionRecord[] = "converted-from-etcd";
inline constexpr char kRetiredEtcdDatabase[] = "member/snap/db.before-cairn";
inline constexpr std::string_view kPlaceholderStart = "format 1\nplaceholder ";

// DATA-DIR/member, which scripts around etcd take for a member's whole state. cairn keeps no data there,
// because operators delete it after a swap. Under etcd's names, and after a swap, it holds a placeholder,
// which scripts find and which shows what they did to the folder (docs/formats/data-directory.md).
class MemberFolder {
 public:
  explicit MemberFolder(std::string data_directory) : data_(std::move(data_directory)) {}

  [[nodiscard]] bool HasEtcdDatabase() const;
  [[nodiscard]] bool HasRetiredDatabase() const { return Has(kRetiredEtcdDatabase); }
  [[nodiscard]] bool HasPlaceholder() const;
  [[nodiscard]] bool WasDeletedAfterSwap() const;
  [[nodiscard]] bool WasEmptiedAfterSwap() const;  // Also true while it is being deleted.

  // Fails if the folder is a volume of its own, so that the rest of the data directory may not be persistent.
  [[nodiscard]] absl::Status CheckSameVolume() const;
  // Fails if the folder was deleted, replaced or moved without cairn's data. kv/feature/etcd/swap checks
  // etcd's files in a converted directory. Writes nothing.
  [[nodiscard]] absl::Status CheckUnchanged() const;

  // Writes a new placeholder, after which copies of earlier ones are rejected. Leaves etcd's files and a
  // changed folder as they are. Durable on OK. REQUIRES: the data directory is locked.
  [[nodiscard]] absl::Status RenewPlaceholder() const;
  // As above, without checks, for a directory that is about to get this incarnation.
  [[nodiscard]] absl::Status WritePlaceholder(raft::Incarnation incarnation,
                                              std::string_view note = "") const;
  // Moves etcd's database aside for a placeholder with this note, so that no job backs up the data of the day
  // of the swap. Durable on OK. REQUIRES: the directory is converted, and HasEtcdDatabase().
  [[nodiscard]] absl::Status RetireEtcdDatabase(std::string_view note) const;

 private:
  [[nodiscard]] bool Has(const char* name) const;
  [[nodiscard]] absl::Status Changed(const char* how) const;

  const std::string data_;
};

bool IsMountPoint(const std::string& path);
// `path`, absolute and without links, and the nearest mount point at or above it. It need not exist.
struct Placement {
  std::string path;
  std::string mount_point;
};
Placement PlacementOf(const std::string& path);

inline constexpr char kSwapMarkerFile[] = "outdated";  // In `member`.

// A file among etcd's in a directory that release 0.7.0 or an earlier one converted. It tells them from an
// equal copy that was put back, and survives a copy of the whole directory (docs/formats/data-directory.md).
class SwapMarker {
 public:
  explicit SwapMarker(std::string data_directory) : data_(std::move(data_directory)) {}

  // False if there has never been a marker. REQUIRES: `member` has etcd's database.
  [[nodiscard]] bool ShowsReplacement() const;
  // The checksum that etcd's database had when it was converted, if there is a marker.
  [[nodiscard]] std::optional<std::uint64_t> MarkedDatabase() const;

 private:
  [[nodiscard]] std::string folder() const { return data_ + "/member"; }
  [[nodiscard]] std::string marker() const { return folder() + "/" + kSwapMarkerFile; }
  [[nodiscard]] std::string database() const { return folder() + "/snap/db"; }

  const std::string data_;
};

}  // namespace cairn::kv
