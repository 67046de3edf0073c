#include "kv/store/rocksdb/rocks_tables.h"

#include <rocksdb/convenience.h>
#include <rocksdb/metadata.h>
#include <rocksdb/table_properties.h>
#include <rocksdb/version.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <system_error>
#include <utility>

#include "kv/store/rocksdb/rocks_errors.h"
#include "raft/base/files.h"
#include "raft/base/status.h"
#include "raft/log/reserve_file.h"

namespace cairn::kv {
namespace {

rocksdb::Status UndoDisableFileDeletions(rocksdb::DB& db) {
#if ROCKSDB_MAJOR >= 9
  return db.EnableFileDeletions();
#else
  return db.EnableFileDeletions(/*force=*/false);
#endif
}

// RocksDB's names of tables begin with the slash.
std::string TableNameOf(const std::string& path) { return path.substr(path.rfind('/')); }

class RocksFilter final : public rocksdb::CompactionFilter {
 public:
  explicit RocksFilter(TableFiles::Filter drops) : drops_(std::move(drops)) {}

  [[nodiscard]] const char* Name() const override { return "RocksFilter"; }
  Decision FilterV2(int /*level*/, const rocksdb::Slice& key, ValueType /*type*/, const rocksdb::Slice& value,
                    std::string* /*new_value*/, std::string* skip_until) const override {
    skip_until->clear();
    if (!drops_(key.ToStringView(), value.ToStringView(), *skip_until)) return Decision::kKeep;
    return skip_until->empty() ? Decision::kRemove : Decision::kRemoveAndSkipUntil;
  }

 private:
  const TableFiles::Filter drops_;
};

class RocksTables final : public TableFiles {
 public:
  RocksTables(OrderedKv& kv, rocksdb::DB& db, std::span<rocksdb::ColumnFamilyHandle* const> families,
              TableFilters& filters, TableChanges& changes, Checkpoints& checkpoints)
      : kv_(kv),
        db_(db),
        families_(families),
        filters_(filters),
        changes_(changes),
        checkpoints_(checkpoints) {}

  absl::StatusOr<std::vector<TableFile>> List(Family family) override {
    while (true) {
      std::vector<TableFile> tables = ListWithoutRows(family);
      CAIRN_ASSIGN_OR_RETURN(const bool complete, AddRows(family, tables));
      if (complete) return tables;
    }
  }

  [[nodiscard]] std::uint64_t BytesBetween(Family family, std::string_view from,
                                           std::string_view to) override {
    const rocksdb::Range range(from, to);
    std::uint64_t bytes = 0;
    return db_.GetApproximateSizes(Handle(family), &range, 1, &bytes).ok() ? bytes : 0;
  }

  [[nodiscard]] std::uint64_t spare_bytes() const override {
    return raft::ReserveFile::SpareBytes(db_.GetName());
  }

  [[nodiscard]] std::uint64_t last_write() const override { return db_.GetLatestSequenceNumber(); }

  [[nodiscard]] bool HasSnapshotUpTo(std::uint64_t write) const override {
    using Properties = rocksdb::DB::Properties;
    std::uint64_t snapshots = 0;
    std::uint64_t oldest = 0;
    // With one of our own, the oldest is defined.
    const std::unique_ptr<KvSnapshot> own = kv_.NewSnapshot();
    if (db_.GetIntProperty(Properties::kNumSnapshots, &snapshots) && snapshots == 1) return false;
    return !db_.GetIntProperty(Properties::kOldestSnapshotSequence, &oldest) || oldest <= write;
  }

  absl::Status Unlink(Family family, const TableFile& table) override {
    const rocksdb::Slice first(table.first_key);
    const rocksdb::Slice last(table.last_key);
    const rocksdb::Status status = rocksdb::DeleteFilesInRange(&db_, Handle(family), &first, &last);
    changes_.Note();
    return ToStatus(status, "removing a table");
  }

  void SetFilter(Family family, Filter filter) override {
    filters_.Set(Handle(family)->GetID(), std::move(filter));
  }

  absl::StatusOr<std::vector<std::string>> Rewrite(Family family, const std::vector<std::string>& names,
                                                   int level) override {
    rocksdb::CompactionOptions options;
    options.compression = rocksdb::kDisableCompressionOption;  // As the column family.
    // The caller chooses how many records go into one table.
    if (family != Family::kRevisions)
      options.output_file_size_limit = db_.GetOptions(Handle(family)).target_file_size_base;
    // If only the MANIFEST's sync fails, it may name the new table, which RocksDB would remove. The store
    // would then never open again. `written` is empty unless the compaction got as far as the MANIFEST.
    CAIRN_RETURN_IF_ERROR(ToStatus(db_.DisableFileDeletions(), "keeping tables"));
    std::vector<std::string> written;
    const rocksdb::Status status = db_.CompactFiles(options, Handle(family), names, level, -1, &written);
    changes_.Note();
    if (!status.ok() && !written.empty())
      return absl::InternalError(ToStatus(status, "recording a rewritten table").message());
    CAIRN_RETURN_IF_ERROR(ToStatus(UndoDisableFileDeletions(db_), "removing tables"));
    if (status.IsAborted() || status.IsInvalidArgument()) return absl::AbortedError(status.ToString());
    if (status.IsCompactionTooLarge()) return absl::ResourceExhaustedError(status.ToString());
    CAIRN_RETURN_IF_ERROR(ToStatus(status, "rewriting a table"));
    std::ranges::transform(written, written.begin(), TableNameOf);
    return written;
  }

  [[nodiscard]] bool TakeLeftoverNotice() override { return changes_.TakeIfSettled(); }

  // RocksDB looks for obsolete files when deletions are enabled again, unless somebody else keeps them off.
  absl::Status RemoveLeftovers() override {
    CAIRN_RETURN_IF_ERROR(ToStatus(db_.DisableFileDeletions(), "keeping tables"));
    return ToStatus(UndoDisableFileDeletions(db_), "removing tables");
  }

 private:
  struct Rows {
    std::uint64_t bytes = 0;
    std::uint64_t all = 0;
    std::uint64_t tombstones = 0;
  };
  using RowsByName = std::map<std::string, Rows>;

  rocksdb::ColumnFamilyHandle* Handle(Family family) { return families_[static_cast<std::size_t>(family)]; }

  std::vector<TableFile> ListWithoutRows(Family family) {
    rocksdb::ColumnFamilyMetaData all;
    db_.GetColumnFamilyMetaData(Handle(family), &all);
    const std::set<std::string> linked = checkpoints_.Files();
    std::vector<TableFile> tables;
    for (const rocksdb::LevelMetaData& level : all.levels) {
      for (const rocksdb::SstFileMetaData& file : level.files) {
        tables.push_back({.name = file.name,
                          .first_key = file.smallestkey,
                          .last_key = file.largestkey,
                          .level = level.level,
                          .being_compacted = file.being_compacted,
                          .in_checkpoint = linked.contains(file.name),
                          .bytes = file.size});
      }
    }
    std::ranges::sort(tables, {}, &TableFile::first_key);
    return tables;
  }

  // The counts are read from each file once. Returns false if a compaction has replaced a table meanwhile.
  absl::StatusOr<bool> AddRows(Family family, std::vector<TableFile>& tables) {
    RowsByName& known = rows_[static_cast<std::size_t>(family)];
    RowsByName current;
    for (TableFile& table : tables) {
      if (!known.contains(table.name)) CAIRN_RETURN_IF_ERROR(ReadRows(family, table, known));
      if (!known.contains(table.name)) return false;
      const Rows& rows = current[table.name] = known[table.name];
      table.row_bytes = rows.bytes;
      table.rows = rows.all;
      table.tombstones = rows.tombstones;
    }
    known = std::move(current);
    return true;
  }

  absl::Status ReadRows(Family family, const TableFile& table, RowsByName& known) {
    const std::string end = table.last_key + '\0';
    const rocksdb::Range range(table.first_key, end);
    rocksdb::TablePropertiesCollection found;
    CAIRN_RETURN_IF_ERROR(ToStatus(db_.GetPropertiesOfTablesInRange(Handle(family), &range, 1, &found),
                                   "reading a table's properties"));
    for (const auto& [path, properties] : found) {
      known[TableNameOf(path)] = {.bytes = properties->raw_key_size + properties->raw_value_size,
                                  .all = properties->num_entries,
                                  .tombstones = properties->num_deletions};
    }
    return absl::OkStatus();
  }

  OrderedKv& kv_;
  rocksdb::DB& db_;
  const std::span<rocksdb::ColumnFamilyHandle* const> families_;
  TableFilters& filters_;
  TableChanges& changes_;
  Checkpoints& checkpoints_;
  std::array<RowsByName, kFamilies> rows_;
};

}  // namespace

void TableFilters::Set(std::uint32_t family_id, TableFiles::Filter filter) {
  const absl::MutexLock lock(&mu_);
  filters_[family_id] = std::move(filter);
}

std::unique_ptr<rocksdb::CompactionFilter> TableFilters::CreateCompactionFilter(
    const rocksdb::CompactionFilter::Context& context) {
  const absl::MutexLock lock(&mu_);
  const TableFiles::Filter& filter = filters_[context.column_family_id];
  return filter ? std::make_unique<RocksFilter>(filter) : nullptr;
}

bool TableChanges::TakeIfSettled() {
  constexpr std::chrono::seconds kLongRead{1};
  Clock::time_point last = last_;
  return last <= Clock::now() - kLongRead && last_.compare_exchange_strong(last, kNone);
}

void Checkpoints::Add(const std::string& directory) {
  const absl::MutexLock lock(&mu_);
  std::erase_if(directories_, [](const std::string& known) { return !files::Size(known).ok(); });
  directories_.push_back(directory);
}

std::set<std::string> Checkpoints::Files() {
  const absl::MutexLock lock(&mu_);
  std::set<std::string> names;
  for (const std::string& directory : directories_) {
    std::error_code error;  // The directory may be gone, or be going.
    for (std::filesystem::directory_iterator it(directory, error), end; !error && it != end;
         it.increment(error))
      names.insert(TableNameOf(it->path().string()));
  }
  return names;
}

std::unique_ptr<TableFiles> MakeRocksTables(OrderedKv& kv, rocksdb::DB& db,
                                            std::span<rocksdb::ColumnFamilyHandle* const> families,
                                            TableFilters& filters, TableChanges& changes,
                                            Checkpoints& checkpoints) {
  return std::make_unique<RocksTables>(kv, db, families, filters, changes, checkpoints);
}

}  // namespace cairn::kv
