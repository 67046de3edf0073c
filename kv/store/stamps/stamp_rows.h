#pragma once

#include <absl/status/statusor.h>

#include <string>
#include <string_view>
#include <vector>

#include "kv/model/stamp.h"
#include "kv/store/ordered_kv.h"
#include "kv/store/stamps/stamp_clock.h"

// The rows of Family::kStamps. The open row is rewritten with each batch. Once it is full, its runs move to a
// row whose key is their last revision.
namespace cairn::kv::schema {

inline constexpr std::string_view kOpenStampRow = "\xff";  // Above every revision.

struct StampRow {
  std::vector<StampRun> runs = {};  // Ascending.
  StampClock clock = {};            // Only in the open row.

  friend bool operator==(const StampRow&, const StampRow&) = default;
};

std::string EncodeStampRow(const StampRow& row);
absl::StatusOr<StampRow> DecodeStampRow(std::string_view value);

// Empty in a store without stamps. `snapshot` may be null.
absl::StatusOr<StampRow> ReadOpenStampRow(OrderedKv& kv, const KvSnapshot* snapshot);

// Adds a revision to the open row. If that is full, first moves its runs to `batch`.
void AppendStamp(StampRow& open, Revision revision, const Stamp& stamp, WriteBatch& batch);

// Deletes the rows from the key `from` on that end below `revision`, and advances `from` to the last of them.
absl::Status DeleteStampRows(OrderedKv& kv, std::string& from, Revision revision);

}  // namespace cairn::kv::schema
