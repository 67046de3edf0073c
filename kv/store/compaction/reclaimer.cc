#include "kv/store/compaction/reclaimer.h"

#include <absl/cleanup/cleanup.h>

#include <algorithm>
#include <utility>

#include "kv/store/schema/version_rows.h"
#include "raft/base/assert.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

constexpr double kMostlyDead = 0.75;
constexpr double kBarelyDead = 1.0 / 32;  // Freeing one byte would copy over 31.
constexpr std::uint64_t kLiveBytesPerDeadByte = 4;
constexpr std::size_t kMinMergedTables = 4;
// The write-behind waits for a rewrite, so a larger merge in the index is left to the engine.
constexpr std::uint64_t kMaxMergedBytes = 192 << 20;

double ShareOf(std::uint64_t part, std::uint64_t whole) {
  return whole == 0 ? 0 : static_cast<double>(part) / static_cast<double>(whole);
}
std::uint64_t Scaled(std::uint64_t bytes, double share) {
  return static_cast<std::uint64_t>(static_cast<double>(bytes) * std::clamp(share, 0.0, 1.0));
}

// The engine is about to move or merge it.
bool IsBusy(const TableFile& table) { return table.level == 0 || table.being_compacted; }

// Of the named tables, and those in `level` that they overlap.
std::uint64_t BytesToMerge(std::span<const TableFile> tables, std::span<const std::string> names, int level) {
  const auto is_named = [&](const TableFile& table) { return std::ranges::count(names, table.name) > 0; };
  const std::string& first = std::ranges::find_if(tables, is_named)->first_key;
  std::string last;
  for (const TableFile& table : tables) {
    if (is_named(table)) last = std::max(last, table.last_key);
  }
  std::uint64_t bytes = 0;
  for (const TableFile& table : tables) {
    if (is_named(table) || (table.level == level && table.first_key <= last && first <= table.last_key))
      bytes += table.bytes;
  }
  return bytes;
}

}  // namespace

absl::StatusOr<std::vector<Reclaimer::FamilySize>> Reclaimer::MeasureIndex(OrderedKv& kv) {
  std::vector<FamilySize> sizes = {{.family = Family::kVersions}, {.family = Family::kIndex}};
  for (FamilySize& size : sizes) {
    CAIRN_ASSIGN_OR_RETURN(const std::vector<TableFile> tables, kv.files().List(size.family));
    for (const TableFile& table : tables) {
      size.bytes += table.bytes;
      size.row_bytes += table.row_bytes;
      size.rows += table.rows;
      size.tombstones += table.tombstones;
    }
  }
  return sizes;
}

Reclaimer::Reclaimer(OrderedKv& kv, const StoreOptions& options, Survivors survivors,
                     std::vector<FamilySize> index, bool by_tables)
    : kv_(kv),
      options_(options),
      survivors_(std::move(survivors)),
      index_(std::move(index)),
      by_tables_(by_tables) {}

bool Reclaimer::IsPinned() const { return files_.HasSnapshotUpTo(last_write_); }

absl::StatusOr<Reclaimer::Result> Reclaimer::Step(const ReclaimGoal& goal) {
  const bool pinned = IsPinned();
  if (pinned && waits_for_snapshot_) return Result::kPinned;
  if (!pinned) {
    files_.SetFilter(Family::kVersions,
                     [compacted = survivors_.compacted](std::string_view /*key*/, std::string_view value,
                                                        std::string& /*skip_to*/) {
                       return schema::IsExpiredRow(value, compacted);
                     });
  }
  if (descent_) return Descend();
  CAIRN_ASSIGN_OR_RETURN(const std::vector<Weighed> tables, Weigh());
  std::span<const Weighed> chosen = ChooseEmptiest(tables, goal);
  if (chosen.empty()) chosen = ChooseSmallNeighbours(tables);
  const auto family = std::ranges::find_if(
      index_, [&](const FamilySize& size) { return !lacked_space() && IsWorthRewriting(size, goal); });
  if (chosen.empty() && family == index_.end())
    return std::ranges::any_of(tables, IsBusy) ? Result::kEngineIsBusy : Result::kFinished;
  waits_for_snapshot_ = pinned;
  if (pinned) return Result::kPinned;
  if (!chosen.empty()) return Reclaim(chosen);
  descent_ = Descent{.family = family->family};
  index_.erase(family);
  CAIRN_RETURN_IF_ERROR(kv_.FlushAll());  // For the scan's tombstones.
  return Result::kWorked;
}

// The tables of records that begin below the bound, in order.
absl::StatusOr<std::vector<Reclaimer::Weighed>> Reclaimer::Weigh() const {
  CAIRN_ASSIGN_OR_RETURN(const std::vector<TableFile> all, files_.List(Family::kRevisions));
  std::vector<Weighed> tables;
  const auto is_below = [&](std::size_t i) {
    return i < all.size() && all[i].first_key < survivors_.records.bound_key();
  };
  for (std::size_t first = 0; is_below(first); first = tables.size()) {
    TableFile group{.name = "", .first_key = all[first].first_key, .last_key = all[first].last_key};
    for (std::size_t i = first; is_below(i) && all[i].first_key <= group.last_key; ++i) {
      tables.push_back(Weigh(all[i]));
      group.last_key = std::max(group.last_key, all[i].last_key);
      group.bytes += all[i].bytes;
      group.row_bytes += all[i].row_bytes;
      group.rows += all[i].rows;
    }
    if (tables.size() > first + 1) ShareOut(Weigh(group).dead_bytes, std::span(tables).subspan(first));
  }
  return tables;
}

// Tombstones make tables overlap, and a live record then counts for each table whose range has it. The dead
// bytes of the whole group are still known, so those that no table accounts for are spread over all of them.
void Reclaimer::ShareOut(std::uint64_t dead_bytes, std::span<Weighed> group) const {
  std::uint64_t uncertain = 0;
  for (Weighed& table : group) {
    table.overlaps = true;
    // This table's part below the bound cannot be measured apart from the other tables.
    if (table.last_key >= survivors_.records.bound_key()) table.dead_bytes = 0;
    dead_bytes -= std::min(dead_bytes, table.dead_bytes);
    if (!rewritten_.contains(table.name)) uncertain += table.bytes - table.dead_bytes;
  }
  for (Weighed& table : group) {
    if (!rewritten_.contains(table.name))
      table.dead_bytes += Scaled(table.bytes - table.dead_bytes, ShareOf(dead_bytes, uncertain));
  }
}

// Only `all_dead` decides what survives. The bytes are an estimate, for which a record of unknown size has
// the average one. Dead records that are about as large as the live ones are taken to compress alike. Others
// are of another kind, perhaps encrypted beside JSON, and are taken not to compress: that errs towards a
// rewrite.
Reclaimer::Weighed Reclaimer::Weigh(const TableFile& table) const {
  const std::string& bound = survivors_.records.bound_key();
  const auto [counted, is_new] = live_.try_emplace({table.first_key, table.last_key});
  if (is_new) counted->second = survivors_.records.In(table);
  const LiveRecords::Totals& live = counted->second;
  Weighed weighed{table};
  weighed.all_dead = live.records == 0 && table.last_key < bound;
  if (live.records >= table.rows || rewritten_.contains(table.name)) return weighed;
  weighed.may_have_dead = true;
  const double below =
      table.last_key < bound
          ? 1
          : ShareOf(files_.BytesBetween(Family::kRevisions, table.first_key, bound), table.bytes);
  const double dead_share =
      std::min(below, 1.0) - ShareOf(live.row_bytes, table.row_bytes) - ShareOf(live.unsized, table.rows);
  const std::uint64_t dead_row_bytes = Scaled(table.row_bytes, dead_share);
  const double dead_size =
      ShareOf(dead_row_bytes, std::max(Scaled(table.rows, below), live.records + 1) - live.records);
  const double live_size = ShareOf(live.row_bytes, live.records - live.unsized);
  weighed.dead_bytes = Scaled(table.bytes, dead_share);
  if (live_size > 0 && (dead_size > 2 * live_size || live_size > 2 * dead_size))
    weighed.dead_bytes = std::max(weighed.dead_bytes, std::min(dead_row_bytes, Scaled(table.bytes, below)));
  return weighed;
}

absl::StatusOr<std::uint64_t> Reclaimer::DeadBytes() const {
  CAIRN_ASSIGN_OR_RETURN(const std::vector<Weighed> tables, Weigh());
  std::uint64_t dead = 0;
  for (const Weighed& table : tables) dead += table.dead_bytes;
  return dead;
}

// A rewrite copies a table's live records, so the emptiest table frees the most for the least work, and one
// that waits gets emptier. Tables that are mostly dead always go. Others go while the dead bytes exceed a
// quarter of the live ones, or a quarter of the room that is left.
std::span<const Reclaimer::Weighed> Reclaimer::ChooseEmptiest(std::span<const Weighed> tables,
                                                              const ReclaimGoal& goal) const {
  std::span<const Weighed> emptiest;
  double share = 0;
  std::uint64_t dead = 0;
  for (const Weighed& table : tables) {
    if (IsBusy(table) || rewritten_.contains(table.name) || failed_.contains(table.name)) continue;
    if (table.all_dead) return {&table, 1};
    // Each further attempt would fill the disk again, and a flush at that moment would end the member.
    if (lacked_space()) continue;
    if (goal.everything && emptiest.empty() && (table.may_have_dead || table.overlaps))
      emptiest = {&table, 1};
    dead += table.dead_bytes;
    if (ShareOf(table.dead_bytes, table.bytes) <= share) continue;
    share = ShareOf(table.dead_bytes, table.bytes);
    emptiest = {&table, 1};
  }
  const std::uint64_t live = std::max(kv_.bytes_on_disk(), dead) - dead;
  const bool too_much = dead > std::min(live, goal.room) / kLiveBytesPerDeadByte;
  return goal.everything || share >= (too_much ? kBarelyDead : kMostlyDead) ? emptiest : emptiest.first(0);
}

std::span<const Reclaimer::Weighed> Reclaimer::ChooseSmallNeighbours(std::span<const Weighed> tables) const {
  while (!tables.empty() && !lacked_space()) {
    std::size_t count = 0;
    for (std::uint64_t bytes = 0; count < tables.size() && bytes < options_.memtable_bytes; ++count) {
      const Weighed& table = tables[count];
      if (IsBusy(table) || table.overlaps || table.row_bytes > options_.memtable_bytes / 8) break;
      bytes += table.row_bytes;
    }
    if (count >= kMinMergedTables) return tables.first(count);
    tables = tables.subspan(std::min(count + 1, tables.size()));
  }
  return {};
}

// The engine merges `index` and `versions` only as they grow, so after a mass deletion they would stay large.
bool Reclaimer::IsWorthRewriting(const FamilySize& size, const ReclaimGoal& goal) const {
  const double share =
      size.family == Family::kIndex
          ? 1 - ShareOf(survivors_.live_index_bytes, size.row_bytes)
          : ShareOf(survivors_.dead_versions_bytes, size.row_bytes) + ShareOf(2 * size.tombstones, size.rows);
  const std::uint64_t dead = Scaled(size.bytes, share);
  if (goal.everything) return dead > 0;
  return share >= 0.25 &&
         dead >= std::max(options_.reclaim_bytes, std::min(kv_.bytes_on_disk(), goal.room) / 8);
}

absl::StatusOr<Reclaimer::Result> Reclaimer::Reclaim(std::span<const Weighed> tables) {
  CAIRN_ASSERT(!tables.empty() && std::ranges::none_of(tables, IsBusy), "{} tables", tables.size());
  if (tables.size() == 1 && tables.front().all_dead && (by_tables_ || !tables.front().overlaps)) {
    CAIRN_RETURN_IF_ERROR(files_.Unlink(Family::kRevisions, tables.front()));
    // The engine keeps a table that it has just taken, or that shares a key with its neighbour.
    CAIRN_ASSIGN_OR_RETURN(const std::vector<TableFile> left, files_.List(Family::kRevisions));
    if (std::ranges::find(left, tables.front().name, &TableFile::name) == left.end()) return Result::kWorked;
  }
  files_.SetFilter(Family::kRevisions, survivors_.records.FilterFor(tables.front().first_key,
                                                                    tables.back().last_key, by_tables_));
  const absl::Cleanup free_filter = [this] { files_.SetFilter(Family::kRevisions, {}); };
  std::vector<std::string> names;
  for (const Weighed& table : tables) names.push_back(table.name);
  return Rewrite(Family::kRevisions, names, std::ranges::max_element(tables, {}, &Weighed::level)->level);
}

absl::StatusOr<Reclaimer::Result> Reclaimer::Descend() {
  CAIRN_ASSIGN_OR_RETURN(const std::vector<TableFile> tables, files_.List(descent_->family));
  std::vector<std::string> names;
  int below = kLastLevel;
  for (const TableFile& table : tables) {
    if (descent_->level < 0 && (descent_->family == Family::kVersions || table.tombstones > 0))
      descent_->old_tables.insert(table.name);
    if (table.level > descent_->level) below = std::min(below, table.level);
    // The tables of level 0 overlap, so they go together.
    if (table.level == descent_->level && descent_->waiting.contains(table.name) &&
        (table.level == 0 || names.empty()))
      names.push_back(table.name);
  }
  if (!names.empty() && !lacked_space()) {
    if (BytesToMerge(tables, names, below) <= kMaxMergedBytes) return Rewrite(descent_->family, names, below);
    for (const std::string& name : names) descent_->waiting.erase(name);
    return Result::kWorked;
  }
  if (descent_->level == kLastLevel) {
    descent_.reset();
    return Result::kWorked;
  }
  descent_->level = below;
  for (const TableFile& table : tables) {
    if (table.level == below && below < kLastLevel) descent_->waiting.insert(table.name);
  }
  if (below == kLastLevel) descent_->waiting = descent_->old_tables;
  return Result::kWorked;
}

absl::StatusOr<Reclaimer::Result> Reclaimer::Rewrite(Family family, const std::vector<std::string>& names,
                                                     int level) {
  CAIRN_ASSERT(level > 0 && level <= kLastLevel, "a rewrite into level {}", level);
  const absl::StatusOr<std::vector<std::string>> written = files_.Rewrite(family, names, level);
  if (absl::IsAborted(written.status())) return Result::kEngineIsBusy;
  if (absl::IsResourceExhausted(written.status())) {
    failed_.insert(names.begin(), names.end());
    return Result::kWorked;
  }
  if (!written.ok()) return written.status();
  rewritten_.insert(written->begin(), written->end());
  return Result::kWorked;
}

}  // namespace cairn::kv
