#include "kv/store/compaction/live_records.h"

#include <algorithm>
#include <memory>
#include <set>

#include "kv/model/wire.h"
#include "kv/store/schema/schema.h"
#include "raft/base/assert.h"

namespace cairn::kv {
namespace {

// A seek costs as much as reading about this much.
constexpr std::size_t kMinSkippedBytes = 4 << 10;

RevisionId IdAfter(RevisionId id) {
  return id.sub < schema::kSubMax ? RevisionId{.main = id.main, .sub = id.sub + 1}
                                  : RevisionId{.main = Next(id.main)};
}

// A key that is no ID would widen the range.
RevisionId LowerId(std::string_view key) {
  return std::max(schema::DecodeRevisionKey(key).value_or(RevisionId{}), RevisionId{});
}
RevisionId UpperId(std::string_view key, RevisionId bound) {
  const RevisionId id = schema::DecodeRevisionKey(key).value_or(bound);
  return id < RevisionId{} ? bound : std::min(id, bound);
}

}  // namespace

LiveRecords::LiveRecords(Revision bound, std::span<const TableFile> tables)
    : bound_{.main = bound}, bound_key_(schema::RevisionKey(bound_)) {
  std::set<RevisionId> starts = {RevisionId{}};
  for (const TableFile& table : tables) {
    if (table.first_key < bound_key_) starts.insert(LowerId(table.first_key));
  }
  for (const RevisionId first : starts) spans_.push_back({.first = first});
}

void LiveRecords::Add(const VersionInfo& version) {
  CAIRN_ASSERT(!version.deletion, "the deletion at revision {} is live", version.id.main);
  if (version.id >= bound_) return;
  Span& span = spans_[SpanOf(version.id)];
  const auto offset = static_cast<std::uint64_t>(version.id.main.value() - span.first.main.value());
  wire::AppendVarint(span.records, 2 * offset + (version.id.sub != 0 ? 1 : 0));
  if (version.id.sub != 0) wire::AppendVarint(span.records, static_cast<std::uint64_t>(version.id.sub));
  const std::size_t ids = version.version > 1 ? 2 : 1;  // The row's key, and the predecessor.
  wire::AppendVarint(span.records, version.size == 0
                                       ? 0
                                       : kRowOverheadBytes + ids * schema::kRevisionBytes + 1 + version.size);
}

std::size_t LiveRecords::SpanOf(RevisionId id) const {
  const auto after = std::ranges::upper_bound(spans_, id, {}, &Span::first);
  CAIRN_ASSERT(after != spans_.begin(), "no span has revision {}", id.main);
  return static_cast<std::size_t>(after - spans_.begin()) - 1;
}

void LiveRecords::ForEach(std::string_view first_key, std::string_view last_key,
                          absl::FunctionRef<void(RevisionId id, std::uint64_t row_bytes)> visit) const {
  CAIRN_ASSERT(first_key <= last_key && first_key < bound_key_, "a range is not below {}", bound_.main);
  const RevisionId first = LowerId(first_key);
  const RevisionId last = UpperId(last_key, bound_);
  for (const Span& span : std::span(spans_).first(SpanOf(last) + 1).subspan(SpanOf(first))) {
    for (std::string_view rest = span.records; !rest.empty();) {
      const std::uint64_t head = wire::TakeVarint(rest).value();
      const RevisionId id{
          .main = Revision{span.first.main.value() + static_cast<std::int64_t>(head / 2)},
          .sub = head % 2 == 0 ? 0 : static_cast<std::int64_t>(wire::TakeVarint(rest).value())};
      const std::uint64_t row_bytes = wire::TakeVarint(rest).value();
      CAIRN_ASSERT(span.first <= id && id < bound_, "revision {} in the span from {}", id.main,
                   span.first.main);
      if (first <= id && id <= last) visit(id, row_bytes);
    }
  }
}

LiveRecords::Totals LiveRecords::In(const TableFile& table) const {
  Totals sum;
  ForEach(table.first_key, table.last_key, [&sum](RevisionId /*id*/, std::uint64_t row_bytes) {
    ++sum.records;
    sum.unsized += row_bytes == 0 ? 1 : 0;
    sum.row_bytes += row_bytes;
  });
  return sum;
}

TableFiles::Filter LiveRecords::FilterFor(std::string_view first_key, std::string_view last_key,
                                          bool skips) const {
  const auto live = std::make_shared<std::vector<RevisionId>>();
  ForEach(first_key, last_key, [&live](RevisionId id, std::uint64_t /*row_bytes*/) { live->push_back(id); });
  const RevisionId first = LowerId(first_key);
  const RevisionId end = std::min(IdAfter(UpperId(last_key, bound_)), bound_);
  live->push_back(end);  // Stops the last skip.
  std::ranges::sort(*live);
  return [live, first, end, skips](std::string_view key, std::string_view value, std::string& skip_to) {
    const RevisionId id = schema::DecodeRevisionKey(key).value_or(end);
    if (id < first || id >= end) return false;
    const RevisionId next = *std::ranges::lower_bound(*live, id);
    if (next == id) return false;
    const auto revisions = static_cast<std::uint64_t>(next.main.value() - id.main.value());
    if (skips && revisions > 1 + kMinSkippedBytes / (value.size() + 1)) skip_to = schema::RevisionKey(next);
    return true;
  };
}

}  // namespace cairn::kv
