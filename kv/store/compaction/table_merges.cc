#include "kv/store/compaction/table_merges.h"

#include <algorithm>
#include <iterator>
#include <string_view>
#include <utility>

#include "raft/base/assert.h"
#include "raft/base/probe.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

using compaction::Outcome;

constexpr std::size_t kMinMergedTables = 4;
// The write-behind waits for a rewrite, so a larger merge in the index is left to the engine.
constexpr std::uint64_t kMaxMergedBytes = 192 << 20;

// The first run of small tables that neither overlap nor have another of `tables` between them.
std::span<const TableFile> FindSmallRun(std::span<const TableFile> tables, const StoreOptions& options) {
  std::string_view end;  // Of the tables before.
  std::size_t first = 0;
  std::uint64_t bytes = 0;
  for (std::size_t i = 0; i < tables.size(); ++i) {
    const TableFile& table = tables[i];
    const bool overlaps = (i > 0 && table.first_key <= end) ||
                          (i + 1 < tables.size() && tables[i + 1].first_key <= table.last_key);
    end = std::max<std::string_view>(end, table.last_key);
    bytes += table.row_bytes;
    if (!overlaps && !IsBusy(table) && !table.in_checkpoint &&
        table.row_bytes <= options.memtable_bytes / 8 && bytes <= options.memtable_bytes)
      continue;
    if (i - first >= kMinMergedTables) return tables.subspan(first, i - first);
    first = i + 1;
    bytes = 0;
  }
  return tables.size() - first >= kMinMergedTables ? tables.subspan(first) : tables.first(0);
}

std::uint64_t BytesOf(std::span<const TableFile> tables) {
  std::uint64_t bytes = 0;
  for (const TableFile& table : tables) bytes += table.bytes;
  return bytes;
}

}  // namespace

// A checkpoint links the table, so its space returns only when the checkpoint goes, and until then the new
// table takes further space. That is harmless only while the disk could hold the whole store twice more.
bool IsPinnedByCheckpoint(OrderedKv& kv, const TableFile& table) {
  return table.in_checkpoint && kv.files().spare_bytes() / 2 < kv.bytes_on_disk();
}

absl::StatusOr<Rewritten> RewriteIfItFits(OrderedKv& kv, Family family, std::span<const TableFile> tables,
                                          int level, std::uint64_t bytes) {
  CAIRN_ASSERT(level > 0 && level <= kLastLevel && !tables.empty(), "a rewrite into level {}", level);
  std::vector<std::string> names;
  for (const TableFile& table : tables) {
    if (IsPinnedByCheckpoint(kv, table)) return Rewritten{.outcome = Outcome::kPinned};
    names.push_back(table.name);
  }
  if (bytes > kv.files().spare_bytes()) return Rewritten{.outcome = Outcome::kLacksSpace};
  absl::StatusOr<std::vector<std::string>> written = kv.files().Rewrite(family, names, level);
  if (absl::IsAborted(written.status())) return Rewritten{.outcome = Outcome::kEngineIsBusy};
  if (absl::IsResourceExhausted(written.status())) return Rewritten{.outcome = Outcome::kLacksSpace};
  if (!written.ok()) return written.status();
  return Rewritten{.tables = *std::move(written)};
}

// The records are written in order, so their tables are neighbours across levels. In the other families the
// upper levels span the lower ones, and each level is taken alone.
absl::StatusOr<Outcome> MergeSmallTables(OrderedKv& kv, const StoreOptions& options) {
  for (std::size_t number = 0; number < kFamilies; ++number) {
    const auto family = static_cast<Family>(number);
    CAIRN_ASSIGN_OR_RETURN(const std::vector<TableFile> all, kv.files().List(family));
    for (int level = family == Family::kRevisions ? kLastLevel : 1; level <= kLastLevel; ++level) {
      std::vector<TableFile> tables;
      std::ranges::copy_if(all, std::back_inserter(tables), [&](const TableFile& table) {
        return family == Family::kRevisions || table.level == level;
      });
      const std::span<const TableFile> run = FindSmallRun(tables, options);
      if (run.empty()) continue;
      CAIRN_PROBE("compaction_merges_small_tables");
      CAIRN_ASSIGN_OR_RETURN(
          const Rewritten rewritten,
          RewriteIfItFits(kv, family, run, std::ranges::max(run, {}, &TableFile::level).level, BytesOf(run)));
      if (rewritten.outcome == Outcome::kWorked && rewritten.tables.size() < run.size())
        return Outcome::kWorked;
    }
  }
  return Outcome::kEnded;
}

bool Descent::Covers(const TableFile& table) const {
  return table.last_key >= rows_.lower && (!rows_.upper || table.first_key < *rows_.upper);
}

absl::StatusOr<Outcome> Descent::Step() {
  if (level_ < 0) CAIRN_RETURN_IF_ERROR(kv_.FlushAll());  // For the scan's tombstones.
  CAIRN_ASSIGN_OR_RETURN(const std::vector<TableFile> tables, kv_.files().List(family_));
  std::vector<TableFile> chosen;
  int below = kLastLevel;
  for (const TableFile& table : tables) {
    if (level_ < 0 && Covers(table) && (family_ == Family::kVersions || table.tombstones > 0))
      old_tables_.insert(table.name);
    if (table.level > level_) below = std::min(below, table.level);
    // The tables of level 0 overlap, so they go together.
    if (table.level == level_ && waiting_.contains(table.name) && (level_ == 0 || chosen.empty()))
      chosen.push_back(table);
  }
  if (!chosen.empty()) return MergeDown(tables, std::move(chosen), below);
  if (level_ == kLastLevel) return Outcome::kEnded;
  level_ = below;
  for (const TableFile& table : tables) {
    if (table.level == level_ && (level_ == 0 || Covers(table))) waiting_.insert(table.name);
  }
  if (level_ == kLastLevel) waiting_ = old_tables_;
  return Outcome::kWorked;
}

// Tombstones and expired rows may shrink the result to nothing, so the merge starts if its largest table
// fits. The engine ends it if the disk fills.
absl::StatusOr<Outcome> Descent::MergeDown(std::span<const TableFile> all, std::vector<TableFile> chosen,
                                           int below) {
  const std::string first = chosen.front().first_key;
  const std::string last = std::ranges::max(chosen, {}, &TableFile::last_key).last_key;
  for (const TableFile& table : all) {
    if (table.level == below && below != level_ && table.first_key <= last && first <= table.last_key)
      chosen.push_back(table);
  }
  if (BytesOf(chosen) > kMaxMergedBytes) {
    for (const TableFile& table : chosen) waiting_.erase(table.name);
    return Outcome::kWorked;
  }
  CAIRN_ASSIGN_OR_RETURN(
      const Rewritten rewritten,
      RewriteIfItFits(kv_, family_, chosen, below, std::ranges::max(chosen, {}, &TableFile::bytes).bytes));
  return rewritten.outcome;
}

}  // namespace cairn::kv
