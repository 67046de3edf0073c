#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <memory>
#include <string>

#include "cmd/cairnctl/commands/history/timeline.h"
#include "etcd/kv.pb.h"
#include "kv/store/range/scratch_file.h"

namespace cairn::ctl {

// A key at two revisions. Where it is absent, only `key` is set.
struct KeyDifference {
  mvccpb::KeyValue before = {};
  mvccpb::KeyValue after = {};
};

// An append-only list. What exceeds `memory_bytes` goes to an unlinked file in $TMPDIR.
class DifferenceSpool {
 public:
  explicit DifferenceSpool(std::size_t memory_bytes = 8 << 20) : memory_bytes_(memory_bytes) {}

  // The offset of the next Append().
  [[nodiscard]] std::uint64_t end() const { return file_bytes() + buffer_.size(); }
  absl::Status Append(const KeyDifference& difference);
  // Reads the entry at `offset`, and advances `offset` to the next.
  absl::StatusOr<KeyDifference> Read(std::uint64_t& offset) const;

 private:
  [[nodiscard]] std::uint64_t file_bytes() const { return file_ != nullptr ? file_->size() : 0; }
  absl::StatusOr<std::string> Take(std::uint64_t& offset, std::size_t length) const;

  std::size_t memory_bytes_;
  std::unique_ptr<kv::ScratchFile> file_;
  std::string buffer_;  // Whole entries that follow those in the file.
};

// Compares existence, value and lease. Revisions and versions do not count, since no write can restore them.
bool HaveSameContent(const mvccpb::KeyValue& a, const mvccpb::KeyValue& b);

// Visits every key that is in `spool` or exists at `point`, in key order. The side that lacks it is absent.
// REQUIRES: `spool` is in the order of `before.key`.
using JoinVisitor = absl::FunctionRef<absl::Status(const KeyDifference& spooled, const mvccpb::KeyValue& kv)>;
absl::Status JoinWithKeys(const DifferenceSpool& spool, const KeySelection& keys, TimelinePoint point,
                          JoinVisitor visit);

// Visits the keys whose content differs between two points, in key order. Fails if a key shows that
// an archive, taken for the cluster's own, is not.
absl::Status ForEachDifference(const KeySelection& keys, TimelinePoint before, TimelinePoint after,
                               absl::FunctionRef<absl::Status(const KeyDifference&)> visit);

}  // namespace cairn::ctl
