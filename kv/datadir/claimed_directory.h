#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "kv/datadir/identity.h"
#include "raft/base/unique_fd.h"

namespace cairn::node {

// What the file `identity` of a directory says.
struct OwnerRecord {
  Identity identity;
  bool complete = false;  // Of a data directory: log and store were made, and their absence is a loss.
  // The cluster's id by its flags, if it has another one because it was restored from a backup.
  std::optional<raft::ClusterId> cluster_of_flags{};
  // Which log is the member's, of those that first starts may have begun for it: the incarnation that was
  // drawn by the start that made it. Both directories name it. Nothing: there can be only one, or it was made
  // before logs were told apart.
  std::optional<raft::Incarnation> log{};
};

// A directory that one process uses at a time, and that belongs to one member. From one thread; the lock ends
// with the object.
class ClaimedDirectory {
 public:
  // Makes the directory if it is not there, and locks it. `flag` is what a person gives to have another one.
  // FailedPrecondition: used by another process; PermissionDenied; ResourceExhausted: disk full.
  static absl::StatusOr<std::unique_ptr<ClaimedDirectory>> Open(const std::string& path,
                                                                std::string_view flag);

  [[nodiscard]] const std::string& path() const { return path_; }

  // Nothing: no member has it yet. FailedPrecondition: a newer format; DataLoss: damaged.
  [[nodiscard]] absl::StatusOr<std::optional<OwnerRecord>> ReadOwner() const { return OwnerOf(path_); }
  // The same without a claim.
  static absl::StatusOr<std::optional<OwnerRecord>> OwnerOf(const std::string& path);
  // Durable when OK is returned.
  [[nodiscard]] absl::Status WriteOwner(const OwnerRecord& owner) const;

  // A file that says that a backup is being restored there, or was when its process died
  // (restored_directory.h).
  static constexpr const char* kRestoring = "restoring";

  // Whether there is anything in `path` beside lost+found and what a claim that came to nothing leaves
  // behind.
  static bool HasContent(const std::string& path);

 private:
  ClaimedDirectory(std::string path, UniqueFd lock) : path_(std::move(path)), lock_(std::move(lock)) {}

  const std::string path_;
  const UniqueFd lock_;  // Of LOCK.
};

}  // namespace cairn::node
