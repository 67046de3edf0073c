#include "kv/store/compaction/index_scan.h"

#include <absl/cleanup/cleanup.h>

#include <algorithm>
#include <memory>
#include <set>
#include <utility>

#include "kv/model/wire.h"
#include "kv/store/background_write.h"
#include "kv/store/schema/schema.h"
#include "kv/store/schema/version_rows.h"
#include "raft/base/assert.h"
#include "raft/base/status.h"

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

TableFiles::Filter LiveRecords::FilterFor(std::string_view first_key, std::string_view last_key) const {
  const auto live = std::make_shared<std::vector<RevisionId>>();
  ForEach(first_key, last_key, [&live](RevisionId id, std::uint64_t /*row_bytes*/) { live->push_back(id); });
  const RevisionId first = LowerId(first_key);
  const RevisionId end = std::min(IdAfter(UpperId(last_key, bound_)), bound_);
  live->push_back(end);  // Stops the last skip.
  std::ranges::sort(*live);
  return [live, first, end](std::string_view key, std::string_view value, std::string& skip_to) {
    const RevisionId id = schema::DecodeRevisionKey(key).value_or(end);
    if (id < first || id >= end) return false;
    const RevisionId next = *std::ranges::lower_bound(*live, id);
    if (next == id) return false;
    const auto revisions = static_cast<std::uint64_t>(next.main.value() - id.main.value());
    if (revisions > 1 + kMinSkippedBytes / (value.size() + 1)) skip_to = schema::RevisionKey(next);
    return true;
  };
}

namespace {

// Work is counted in rows read. StoreOptions::compaction_step counts writes.
constexpr std::size_t kWorkOfAWrite = 8;
constexpr int kRowsBeforeSeek = 16;

std::size_t RowBytesAt(const Cursor& cursor) {
  return kRowOverheadBytes + cursor.key().size() + cursor.value().size();
}

absl::Status StatusOf(const Cursor& cursor) { return cursor.Valid() ? absl::OkStatus() : cursor.status(); }

absl::StatusOr<RevisionId> OldestIdAt(const Cursor& versions) {
  if (const std::optional<RevisionId> id = schema::IdOfHistoryKey(versions.key())) return *id;
  return absl::DataLossError("store: a key of `versions` cannot be decoded");
}

}  // namespace

absl::StatusOr<bool> IndexScan::Step() {
  const CursorBounds rest{.lower = key_row_, .upper = rows_.upper, .cache = CacheUse::kBypass};
  index_ = kv_.NewCursor(Family::kIndex, rest);
  versions_ = kv_.NewCursor(Family::kVersions, rest);
  const absl::Cleanup close = [this] { index_ = nullptr, versions_ = nullptr; };
  index_->Seek(key_row_);
  versions_->Seek(key_row_);
  for (step_work_ = 0;;) {
    // A failed cursor looks like one at its end, which would make all further records dead.
    CAIRN_RETURN_IF_ERROR(StatusOf(*index_));
    CAIRN_RETURN_IF_ERROR(StatusOf(*versions_));
    if (!index_->Valid() && !versions_->Valid()) break;
    if (index_->Valid() && (!versions_->Valid() || index_->key() < versions_->key())) {
      key_row_ = index_->key();
    } else {
      CAIRN_RETURN_IF_ERROR(OldestIdAt(*versions_).status());
      key_row_ = versions_->key().substr(0, versions_->key().size() - schema::kRevisionBytes);
    }
    if (StepIsFull()) break;
    CAIRN_RETURN_IF_ERROR(VisitKey());
  }
  CAIRN_RETURN_IF_ERROR(kv_.Write(*batch_));
  batch_->Clear();
  const bool ended = !index_->Valid() && !versions_->Valid();
  if (ended) EndRun(std::nullopt);
  dead_rows_ += index_->skipped_tombstones();
  return ended;
}

// Moves both cursors past the key, unless the step ends among its dead rows. The next step then repeats the
// lookup, because the write-behind may have moved the version.
absl::Status IndexScan::VisitKey() {
  ++step_work_;
  const bool in_index = index_->Valid() && index_->key() == key_row_;
  std::optional<Visible> visible;
  if (in_index) {
    CAIRN_ASSIGN_OR_RETURN(const VersionInfo latest, schema::DecodeVersion(index_->value()));
    if (latest.id.main <= found_.compacted) {
      visible = {.version = latest, .family = Family::kIndex};
    } else {
      CAIRN_ASSIGN_OR_RETURN(visible, FindInVersions());
    }
  }
  CAIRN_RETURN_IF_ERROR(RemoveHiddenRows());
  if (!in_index || AtVersionOfKey()) return absl::OkStatus();
  found_.live_index_bytes += RowBytesAt(*index_);
  const std::uint64_t dead_before = dead_rows_;
  if (visible) CAIRN_RETURN_IF_ERROR(KeepOrRemove(*visible));
  if (dead_rows_ == dead_before) EndRun(key_row_);
  index_->Next();
  return absl::OkStatus();
}

// As schema::OlderVersion(). Leaves the cursor at the rows that no read reaches.
absl::StatusOr<std::optional<IndexScan::Visible>> IndexScan::FindInVersions() {
  const RevisionId at = schema::EndOf(found_.compacted);
  for (int skipped = 1; AtVersionOfKey(); ++skipped, ++step_work_) {
    CAIRN_ASSIGN_OR_RETURN(const RevisionId oldest, OldestIdAt(*versions_));
    if (oldest <= at) break;
    skipped < kRowsBeforeSeek ? versions_->Next() : versions_->Seek(schema::HistoryKeyOfRow(key_row_, at));
  }
  if (!AtVersionOfKey()) return std::nullopt;
  const absl::StatusOr<schema::VersionRow> row = schema::DecodeVersionRow(versions_->value());
  if (!row.ok()) return row.status();
  const std::optional<VersionInfo> version = row->At(at);
  if (!version) return std::nullopt;
  Visible visible{.version = *version, .family = Family::kVersions};
  if (!row->until) visible.plain_row = versions_->key();
  versions_->Next();
  return visible;
}

absl::Status IndexScan::RemoveHiddenRows() {
  if (AtVersionOfKey() && versions_->key() < hidden_row_) versions_->Seek(hidden_row_);
  hidden_row_.clear();
  for (bool first = true; AtVersionOfKey(); versions_->Next(), first = false) {
    if (StepIsFull() && !first) {
      hidden_row_ = versions_->key();
      break;
    }
    ++step_work_;
    if (schema::IsExpiredRow(versions_->value(), found_.compacted))
      found_.dead_versions_bytes += RowBytesAt(*versions_);
    if (schema::IsPackedRow(versions_->value())) continue;
    CAIRN_ASSIGN_OR_RETURN(const RevisionId id, OldestIdAt(*versions_));
    if (id.main >= found_.compacted) continue;
    found_.dead_versions_bytes += RowBytesAt(*versions_);
    CAIRN_RETURN_IF_ERROR(Remove(Family::kVersions, versions_->key()));
  }
  return StatusOf(*versions_);
}

// Decides about the version that a key had at the compact revision. A value stays however old it is, and even
// if it has been replaced since, because a read at the compact revision returns it. A record that is not
// listed as live here is deleted with the dead ones. A deletion may go, but only after the older rows that it
// hides, or the key would reappear.
//
// A watcher at the compact revision must see each of its changes, so those stay until the next compaction.
absl::Status IndexScan::KeepOrRemove(const Visible& visible) {
  if (visible.version.id.main == found_.compacted) return absl::OkStatus();
  if (!visible.version.deletion) {
    found_.records.Add(visible.version);
    return absl::OkStatus();
  }
  if (visible.family == Family::kVersions)
    return visible.plain_row.empty() ? absl::OkStatus() : Remove(Family::kVersions, visible.plain_row);
  found_.live_index_bytes -= RowBytesAt(*index_);
  ++dead_rows_;
  return Remove(Family::kIndex, key_row_);
}

void IndexScan::EndRun(std::optional<std::string_view> next_row) {
  const std::uint64_t dead = dead_rows_ + index_->skipped_tombstones();
  const std::uint64_t count = dead - std::exchange(run_from_, dead);
  if (count >= kManyDeadRows && count > longest_run_.count) {
    longest_run_ = {.rows = {.lower = live_row_, .upper = next_row ? std::string(*next_row) : rows_.upper},
                    .count = count};
  }
  if (next_row) live_row_ = *next_row;
}

absl::Status IndexScan::Remove(Family family, std::string_view row) {
  step_work_ += kWorkOfAWrite;
  batch_->Delete(family, row);
  return WriteIfLarge(kv_, *batch_);
}

bool IndexScan::StepIsFull() const { return step_work_ >= kWorkOfAWrite * options_.compaction_step; }

}  // namespace cairn::kv
