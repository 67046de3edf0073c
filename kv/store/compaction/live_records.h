#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "kv/store/index/key_table.h"
#include "kv/store/table_files.h"

namespace cairn::kv {

// The records below a bound that a read can still reach, in about three bytes each.
//
// They are grouped in spans that begin where a table began or ended when the count started. A question about
// a table is answered for all spans that it touches. So it is exact for those tables, and errs on the side of
// keeping records for any other.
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
    Totals totals = {};
    std::string ids = {};  // Varints, relative to `first`, in no order.
  };

  [[nodiscard]] std::size_t SpanOf(RevisionId id) const;
  [[nodiscard]] std::span<const Span> SpansOf(std::string_view first_key, std::string_view last_key) const;

  RevisionId bound_;
  std::string bound_key_;
  std::vector<Span> spans_;  // Ascending from zero. The last has no end.
};

}  // namespace cairn::kv
