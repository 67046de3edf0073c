#include "kv/store/compaction/reclaimer.h"

#include <absl/cleanup/cleanup.h>

#include <algorithm>
#include <utility>

#include "kv/model/key_value.h"
#include "kv/store/background_write.h"
#include "kv/store/schema/version_rows.h"
#include "raft/base/assert.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

using compaction::Outcome;

constexpr double kMostlyDead = 0.75;
constexpr double kBarelyDead = 1.0 / 32;  // Freeing one byte would copy over 31.
constexpr std::uint64_t kLiveBytesPerDeadByte = 4;
constexpr std::uint64_t kTicksBeforeRetry = 25;

double ShareOf(std::uint64_t part, std::uint64_t whole) {
  return whole == 0 ? 0 : static_cast<double>(part) / static_cast<double>(whole);
}
std::uint64_t Scaled(std::uint64_t bytes, double share) {
  return static_cast<std::uint64_t>(static_cast<double>(bytes) * std::clamp(share, 0.0, 1.0));
}

// Adds the size of the record at `cursor` to its row in `index`, if that lacks it.
absl::Status StoreSize(OrderedKv& kv, const Cursor& cursor, WriteBatch& batch) {
  CAIRN_ASSIGN_OR_RETURN(const RevisionId id, schema::DecodeRevisionKey(cursor.key()));
  CAIRN_ASSIGN_OR_RETURN(const schema::Change change, schema::DecodeChange(cursor.value()));
  const std::optional<KeyValueView> record = DecodeKeyValue(change.record);
  if (!record) return schema::MalformedRecord(id);
  const std::string row = schema::LatestKey(record->key);
  CAIRN_ASSIGN_OR_RETURN(std::optional<VersionInfo> latest, schema::LatestVersion(kv, nullptr, row));
  if (!latest || latest->id != id || latest->size != 0) return absl::OkStatus();
  latest->size = static_cast<std::uint32_t>(change.record.size());
  batch.Put(Family::kIndex, row, schema::EncodeVersion(*latest));
  return WriteIfLarge(kv, batch);
}

}  // namespace

absl::StatusOr<std::vector<Reclaimer::FamilySize>> Reclaimer::MeasureIndex(OrderedKv& kv) {
  std::vector<FamilySize> sizes = {
      {.family = Family::kVersions}, {.family = Family::kIndex}, {.family = Family::kLease}};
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
                     std::vector<FamilySize> index, bool everything)
    : kv_(kv),
      options_(options),
      survivors_(std::move(survivors)),
      index_(std::move(index)),
      everything_(everything) {}

bool Reclaimer::IsPinned() const { return files_.HasSnapshotUpTo(last_write_); }

// Earlier releases stored no sizes, and an average would take a few large dead records for live ones. The
// sizes go into the index, so that each record is read once, unless the disk lacks the space for that.
absl::StatusOr<bool> Reclaimer::MeasureOneTable(Room room) {
  CAIRN_ASSIGN_OR_RETURN(const std::vector<Weighed> tables, Weigh());
  const auto table = std::ranges::find_if(tables, [this](const Weighed& each) {
    return each.may_have_dead && live_.at({each.first_key, each.last_key}).unsized > 0;
  });
  if (table == tables.end()) return false;
  LiveRecords::Totals& live = live_.at({table->first_key, table->last_key});
  live.unsized = live.row_bytes = 0;
  const TableFiles::Filter is_dead = survivors_.records.FilterFor(table->first_key, table->last_key);
  const auto cursor = kv_.NewCursor(
      Family::kRevisions, {.lower = table->first_key,
                           .upper = std::min(table->last_key + '\0', survivors_.records.bound_key()),
                           .cache = CacheUse::kBypass});
  const std::unique_ptr<WriteBatch> batch = kv_.NewBatch();
  std::string unused;
  for (cursor->Seek(table->first_key); cursor->Valid(); cursor->Next()) {
    if (is_dead(cursor->key(), cursor->value(), unused)) continue;
    live.row_bytes += kRowOverheadBytes + cursor->key().size() + cursor->value().size();
    if (!room.disk_is_low) CAIRN_RETURN_IF_ERROR(StoreSize(kv_, *cursor, *batch));
  }
  CAIRN_RETURN_IF_ERROR(cursor->status());
  CAIRN_RETURN_IF_ERROR(kv_.Write(*batch));
  return true;
}

// On a low disk every dead byte is worth a rewrite: a deletion that fits there may leave each table only a
// little emptier, and the next one needs that space.
absl::StatusOr<Outcome> Reclaimer::Step(Room room, std::uint64_t tick) {
  const bool pinned = IsPinned();
  if (pinned && waits_for_snapshot_) return Outcome::kPinned;
  if (!pinned) {
    files_.SetFilter(Family::kVersions,
                     [compacted = survivors_.compacted](std::string_view /*key*/, std::string_view value,
                                                        std::string& /*skip_to*/) {
                       return schema::IsExpiredRow(value, compacted);
                     });
  }
  const bool may_write = tick >= retry_tick_;
  const Goal goal{.room = room.bytes, .everything = everything_ || room.disk_is_low};
  CAIRN_ASSIGN_OR_RETURN(const Outcome outcome, ChooseAndWork(goal, pinned, may_write));
  waits_for_snapshot_ = pinned && outcome == Outcome::kPinned;
  if (outcome == Outcome::kLacksSpace && may_write) retry_tick_ = tick + kTicksBeforeRetry;
  return outcome;
}

absl::StatusOr<Outcome> Reclaimer::ChooseAndWork(const Goal& goal, bool pinned, bool may_write) {
  CAIRN_ASSIGN_OR_RETURN(const std::vector<Weighed> tables, Weigh());
  if (const Weighed* table = ChooseEmptiest(tables, goal))
    return pinned ? Outcome::kPinned : Reclaim(*table, may_write);
  const auto family =
      std::ranges::find_if(index_, [&](const FamilySize& size) { return IsWorthRewriting(size, goal); });
  if (!descent_ && family != index_.end()) {
    if (pinned) return Outcome::kPinned;
    descent_.emplace(kv_, family->family);
    index_.erase(family);
  }
  if (descent_) {
    if (!may_write) return Outcome::kLacksSpace;
    CAIRN_ASSIGN_OR_RETURN(const Outcome outcome, descent_->Step());
    if (outcome != Outcome::kEnded) return outcome;
    descent_.reset();
    return Outcome::kWorked;
  }
  if (std::ranges::any_of(tables, IsBusy)) return Outcome::kEngineIsBusy;
  if (!everything_ || pinned) return Outcome::kEnded;
  return MergeSmallTables(kv_, options_);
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

// The tombstones of earlier releases make tables overlap, and a live record then counts for each table whose
// range has it. The dead bytes of the whole group are still known, so those that no table accounts for are
// spread over all of them.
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
// the average one until MeasureOneTable() has read it. Dead records that are about as large as the live ones
// are taken to compress alike. Others are of another kind, perhaps encrypted beside JSON, and are taken not
// to compress: that errs towards a rewrite.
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
const Reclaimer::Weighed* Reclaimer::ChooseEmptiest(std::span<const Weighed> tables, const Goal& goal) const {
  const Weighed* emptiest = nullptr;
  double share = 0;
  std::uint64_t dead = 0;
  for (const Weighed& table : tables) {
    if (IsBusy(table) || rewritten_.contains(table.name)) continue;
    if (table.all_dead) return &table;
    if (goal.everything && emptiest == nullptr && (table.may_have_dead || table.overlaps)) emptiest = &table;
    dead += table.dead_bytes;
    if (ShareOf(table.dead_bytes, table.bytes) <= share) continue;
    share = ShareOf(table.dead_bytes, table.bytes);
    emptiest = &table;
  }
  const std::uint64_t live = std::max(kv_.bytes_on_disk(), dead) - dead;
  const bool too_much = dead > std::min(live, goal.room) / kLiveBytesPerDeadByte;
  return goal.everything || share >= (too_much ? kBarelyDead : kMostlyDead) ? emptiest : nullptr;
}

// The engine merges these families only as they grow, so after a mass deletion they would stay large.
bool Reclaimer::IsWorthRewriting(const FamilySize& size, const Goal& goal) const {
  double share = ShareOf(2 * size.tombstones, size.rows);
  if (size.family == Family::kVersions) share += ShareOf(survivors_.dead_versions_bytes, size.row_bytes);
  if (size.family == Family::kIndex) share = 1 - ShareOf(survivors_.live_index_bytes, size.row_bytes);
  const std::uint64_t dead = Scaled(size.bytes, share);
  if (goal.everything) return dead > 0;
  return share >= 0.25 &&
         dead >= std::max(options_.reclaim_bytes, std::min(kv_.bytes_on_disk(), goal.room) / 8);
}

absl::StatusOr<Outcome> Reclaimer::Reclaim(const Weighed& table, bool may_write) {
  CAIRN_ASSERT(!IsBusy(table) && table.first_key < survivors_.records.bound_key(), "table {}", table.name);
  if (table.all_dead) {
    CAIRN_RETURN_IF_ERROR(files_.Unlink(Family::kRevisions, table));
    // The engine keeps a table that it has just taken, or that shares a key with its neighbour.
    CAIRN_ASSIGN_OR_RETURN(const std::vector<TableFile> left, files_.List(Family::kRevisions));
    if (std::ranges::find(left, table.name, &TableFile::name) == left.end()) return Outcome::kWorked;
  }
  if (!may_write) return Outcome::kLacksSpace;
  if (IsPinnedByCheckpoint(kv_, table)) return Outcome::kPinned;
  files_.SetFilter(Family::kRevisions, survivors_.records.FilterFor(table.first_key, table.last_key));
  const absl::Cleanup free_filter = [this] { files_.SetFilter(Family::kRevisions, {}); };
  CAIRN_ASSIGN_OR_RETURN(const Rewritten rewritten,
                         RewriteIfItFits(kv_, Family::kRevisions, {static_cast<const TableFile*>(&table), 1},
                                         table.level, table.bytes - std::min(table.bytes, table.dead_bytes)));
  rewritten_.insert(rewritten.tables.begin(), rewritten.tables.end());
  return rewritten.outcome;
}

}  // namespace cairn::kv
