#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/statusor.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "kv/feature/recovery/objects/object_store.h"
#include "kv/model/key_value.h"
#include "kv/model/progress.h"
#include "kv/model/range.h"
#include "kv/model/stamp.h"

namespace cairn::kv::recovery::archive {

// Reads keys and changes from one history of an archive, as it was at Open(). OutOfRange names what the
// archive holds. An error of a callback ends the call and is returned. Not thread-safe.
class ArchiveReader {
 public:
  struct Options {
    std::string history = {};      // An ID that `archive status` shows. Needed only if several match.
    std::uint64_t cluster_id = 0;  // Without `history`, only this cluster's is used; 0: any.
    // Equal flags give equal cluster IDs, so a `cluster_id` needs these two: the members' incarnations, and
    // when the cluster wrote a revision. That is nullopt if it has not yet, and may be kUnknownTime.
    std::vector<std::uint64_t> incarnations = {};
    std::function<absl::StatusOr<std::optional<WallTime>>(Revision)> time_of = {};
    Progress progress = IgnoreProgress;
  };
  // The changes above `after` up to `through` are missing.
  struct Gap {
    Revision after;
    Revision through;
  };
  using KeyVisitor = absl::FunctionRef<absl::Status(const KeyValueView&)>;
  // A deletion has version 0.
  using ChangeVisitor = absl::FunctionRef<absl::Status(const KeyValueView&, const Stamp&)>;

  static absl::StatusOr<std::unique_ptr<ArchiveReader>> Open(std::unique_ptr<ObjectStore> objects,
                                                             Options options);
  virtual ~ArchiveReader() = default;

  // Whether the history is the past of the cluster in the options.
  [[nodiscard]] virtual bool is_own() const = 0;

  [[nodiscard]] virtual Revision first_revision() const = 0;
  [[nodiscard]] virtual Revision last_revision() const = 0;
  // Oldest first.
  [[nodiscard]] virtual std::vector<Gap> Gaps() const = 0;

  // The error for a time before an empty first state starts with kClusterWasEmpty.
  virtual absl::StatusOr<Revision> Resolve(const Moment& moment, WallTime now) = 0;

  // Visits the keys in key order. It unpacks a base backup into the temporary directory.
  virtual absl::Status ForEachKey(const KeyRange& range, Revision at, KeyVisitor visit) = 0;

  // Visits the changes above `after` up to `through`, oldest first. No gap may lie between the two.
  virtual absl::Status ForEachChange(const KeyRange& range, Revision after, Revision through,
                                     ChangeVisitor visit) = 0;
};

}  // namespace cairn::kv::recovery::archive
