#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/statusor.h>

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "cmd/cairnctl/cli/command_context.h"
#include "kv/model/range.h"

namespace cairn::ctl {

// A key, or a prefix that ends with the separator.
struct LevelEntry {
  std::string name = {};
  std::int64_t keys = 0;  // The number of keys with this prefix; 0 for a key.
  bool last = false;      // No entry of the level follows.
};

// Reads the key space as a tree, at one revision, and limited to what the user may read. The number of
// requests depends on the entries of a level, not on the keys below them.
class KeyLevels {
 public:
  using Visitor = absl::FunctionRef<absl::Status(const LevelEntry&)>;

  // Later calls take `root` or a longer prefix. Revision 0 is the current one. Returns PermissionDenied if
  // the user may read nothing there. REQUIRES: `context` is prepared, and outlives the result.
  static absl::StatusOr<KeyLevels> Open(CommandContext& context, const std::string& root,
                                        std::int64_t revision = 0);

  [[nodiscard]] std::int64_t total() const { return total_; }  // The readable keys below the root.
  [[nodiscard]] std::int64_t revision() const { return revision_; }
  [[nodiscard]] bool restricted() const { return restricted_; }

  absl::StatusOr<std::int64_t> Count(const std::string& prefix);
  // Visits one level in key order; with an empty separator, all keys. The visitor may call List().
  absl::Status List(const std::string& prefix, std::string_view separator, Visitor visit);

 private:
  KeyLevels(CommandContext& context, std::int64_t revision) : context_(&context), revision_(revision) {}

  // With a limit of 0 it only counts.
  absl::StatusOr<pb::RangeResponse> Read(const kv::KeyRange& range, std::int64_t limit);
  // Returns the next entries of `rest`, and removes their keys from it.
  absl::StatusOr<std::vector<LevelEntry>> TakePage(kv::KeyRange& rest, std::size_t prefix_size,
                                                   std::string_view separator, std::int64_t limit);

  CommandContext* context_;
  std::int64_t revision_;
  std::vector<kv::KeyRange> readable_;  // Invariant: sorted and disjoint.
  std::int64_t total_ = 0;
  bool restricted_ = false;
};

// The sorted, disjoint parts of `wanted` that the user may read. REQUIRES: the user is not root.
absl::StatusOr<std::vector<kv::KeyRange>> ReadableParts(CommandContext& context, kv::KeyRange wanted);

// Tells a user at a terminal if other keys begin with the absent `key`.
void MaybeHintAtPrefix(CommandContext& context, const std::string& key, std::int64_t revision = 0);

}  // namespace cairn::ctl
