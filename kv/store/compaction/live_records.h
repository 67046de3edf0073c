#pragma once

#include <absl/functional/function_ref.h>

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "kv/store/index/key_table.h"
#include "kv/store/table_files.h"

namespace cairn::kv {

// The records below a bound that a read can still reach, with their sizes, in about five bytes each.
//
// The records are grouped in spans that begin where a table began when the count started, so that a question
// about a table reads few others. The answer is also exact for a table that the engine has cut differently
// since.
class LiveRecords {
 public:
  struct Totals {
    std::uint64_t records = 0;
    std::uint64_t unsized = 0;    // Records whose size is unknown.
    std::uint64_t row_bytes = 0;  // Of the others, as in TableFile.
  };

  // Each record from `bound` on counts as live.
  LiveRecords(Revision bound, std::span<const TableFile> tables);

  void Add(const VersionInfo& version);

  [[nodiscard]] const std::string& bound_key() const { return bound_key_; }
  [[nodiscard]] Totals In(const TableFile& table) const;
  // Drops the dead records in [first_key, last_key], and no other row. Independent of this object. With
  // `skips`, long runs of them are not read, and their tombstones go too.
  [[nodiscard]] TableFiles::Filter FilterFor(std::string_view first_key, std::string_view last_key,
                                             bool skips) const;

 private:
  struct Span {
    RevisionId first;
    std::string records = {};  // In no order. Varints: the ID relative to `first`, and the row bytes or 0.
  };

  [[nodiscard]] std::size_t SpanOf(RevisionId id) const;
  void ForEach(std::string_view first_key, std::string_view last_key,
               absl::FunctionRef<void(RevisionId id, std::uint64_t row_bytes)> visit) const;

  RevisionId bound_;
  std::string bound_key_;
  std::vector<Span> spans_;  // Ascending from zero. The last has no end.
};

}  // namespace cairn::kv
