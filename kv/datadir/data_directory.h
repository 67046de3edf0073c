#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "kv/datadir/identity.h"
#include "kv/datadir/locked_directory.h"

namespace cairn::kv {

// A member's data directory: its lock, its identity, and the paths of its log and store. The layout is in
// docs/formats/data-directory.md.
//
// Not thread-safe. The data and log directories are locked for the lifetime of this object.
class DataDirectory {
 public:
  struct Options {
    std::string path;
    std::string log_path;
    DirectoryOwner identity;  // For a first start; a complete directory keeps its own.
    // Set for a joining member, which gets its identity from the cluster instead of its flags. May block.
    std::function<absl::StatusOr<DirectoryOwner>()> fetch_identity = nullptr;
    bool store_may_be_lost = false;  // The caller can repair it.
  };

  // Opens or creates the directory. A rejected call writes no identity, and its error names the remedy.
  // - FailedPrecondition: locked by another process, initialized for another member, a newer format, data
  //   without an identity, an identity without data, or the log of another directory.
  // - PermissionDenied; ResourceExhausted: disk full; DataLoss: an identity file is damaged.
  static absl::StatusOr<std::unique_ptr<DataDirectory>> Open(const Options& requested);

  // Whether a first start or a restore has completed there. Also true of an identity that Open() will report
  // as unreadable, and of etcd's data directory.
  static bool HoldsMember(const std::string& path);
  // Rejects directories that hold foreign data, and a first start that would ignore the data in `etcd_path`.
  // Writes nothing.
  static absl::Status CheckNotForeign(const std::string& path, const std::string& log_path,
                                      const std::string& etcd_path);

  // The identity recorded on disk, which may differ from Options::identity.
  [[nodiscard]] const DirectoryOwner& identity() const { return identity_; }
  [[nodiscard]] bool is_new() const { return is_new_; }
  [[nodiscard]] const std::string& path() const { return data_->path(); }
  [[nodiscard]] const std::string& log_path() const { return log_->path(); }
  [[nodiscard]] std::string store_path() const { return path() + "/store"; }

  // The two lock files and the store's directory.
  [[nodiscard]] PinnedPaths Pin() const;

  // Records that the log and the store exist, so that their absence means data loss. Durable on OK.
  absl::Status MarkComplete();

  // Atomic, and durable when OK is returned. REQUIRES: !is_new().
  absl::Status ChangeCluster(raft::ClusterId cluster);

 private:
  DataDirectory() = default;

  absl::Status LoadOrCreateIdentity(const Options& requested);
  [[nodiscard]] absl::Status CheckLogOwner(const std::optional<OwnerRecord>& owner) const;

  std::unique_ptr<LockedDirectory> data_;
  std::unique_ptr<LockedDirectory> log_;
  DirectoryOwner identity_;
  std::optional<raft::Incarnation> log_incarnation_;  // As OwnerRecord::log.
  bool is_new_ = false;
};

// Marks a directory that must not stand for its member with the file `copy` (docs/formats/data-directory.md),
// and returns the error with which it stops.
absl::Status MarkAsCopy(const DataDirectory& directory, std::string_view evidence);
// FailedPrecondition if the directory is marked, unless it has got another identity since.
absl::Status CheckNotACopy(const std::string& directory);

}  // namespace cairn::kv
