#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "kv/datadir/locked_directory.h"

namespace cairn::kv {

// The directories of a self-managed member that is not running, which it may have to clear in order to join
// under a new ID. They are locked for the lifetime of this object. Not thread-safe.
class FormerMember {
 public:
  // Fails for files that are not known to be cairn's. Completes an interrupted SetAside().
  static absl::StatusOr<FormerMember> Open(const std::string& data, const std::string& log);
  // Only completes it, for one directory. Call before anything else reads the data directory.
  static absl::Status Resume(const std::string& directory);

  // Whether a first start has completed, and the identity and the log are there.
  [[nodiscard]] bool can_start() const { return can_start_; }
  // Whether a member has ever run on either directory.
  [[nodiscard]] bool has_past() const { return has_past_; }
  [[nodiscard]] const std::vector<DirectoryOwner>& owners() const {
    return owners_;
  }  // Only readable identities.

  // Fails with IsStorageReplaced() if a volume was mounted, or a member's files came or went, since Open().
  [[nodiscard]] absl::Status CheckUnchanged() const;

  // Moves the member's files to `former-member` in each directory, in place of the previous ones there.
  // After a crash, either the member can still start with all its files, or it cannot start.
  [[nodiscard]] absl::Status SetAside() const;

 private:
  std::unique_ptr<LockedDirectory> data_;
  std::unique_ptr<LockedDirectory> log_;  // Null if it is empty, or in its default place.
  std::vector<DirectoryOwner> owners_;
  PinnedPaths pinned_;
  bool can_start_ = false;
  bool has_past_ = false;
};

// The contents of a folder in which a member has set its files aside.

// Whether the folder has an identity, or a file of a store or a log.
[[nodiscard]] bool HoldsMemberFiles(const std::string& folder);

// Deletes what cairn wrote, and the folders that this leaves empty, `folder` included. Follows no link.
void DeleteMemberFiles(const std::string& folder);
// Deletes only the stores and the logs, which take the space.
void DeleteMemberData(const std::string& folder);

// Moves whatever is left of `folder`, such as etcd's files, to a subfolder `kept-N` of `target`.
// Afterwards `folder` does not exist.
absl::Status KeepOtherFiles(const std::string& folder, const std::string& target);

// Of all files below `folder`; 0 if it does not exist.
[[nodiscard]] std::uint64_t BytesBelow(const std::string& folder);

}  // namespace cairn::kv
