#include "kv/store/rocks_bulk_write.h"

#include <fmt/format.h>
#include <rocksdb/snapshot.h>
#include <rocksdb/sst_file_writer.h>

#include <algorithm>
#include <filesystem>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "kv/store/files.h"
#include "kv/store/rocks_status.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

constexpr std::string_view kBulkExtension = ".bulk";  // Not one that RocksDB knows.

// The rows of one family, in files of the size that a flush would make.
class FamilyFiles {
 public:
  FamilyFiles(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family)
      : directory_(db.GetName()),
        family_(family),
        options_(db.GetOptions(family)),
        writer_(rocksdb::EnvOptions(options_), options_, family, /*invalidate_page_cache=*/false) {}
  ~FamilyFiles() {
    for (const std::string& path : paths_) files::RemoveTree(path);
  }
  FamilyFiles(const FamilyFiles&) = delete;
  FamilyFiles& operator=(const FamilyFiles&) = delete;

  absl::Status Put(std::string_view key, std::string_view value) {
    if (!room_) CAIRN_RETURN_IF_ERROR(BeginFile());
    CAIRN_RETURN_IF_ERROR(ToStatus(writer_.Put(key, value), "writing a table"));
    *room_ -= std::min(*room_, key.size() + value.size());
    return *room_ == 0 ? EndFile() : absl::OkStatus();
  }

  absl::StatusOr<rocksdb::IngestExternalFileArg> Close() {
    if (room_) CAIRN_RETURN_IF_ERROR(EndFile());
    rocksdb::IngestExternalFileArg closed;
    closed.column_family = family_;
    closed.external_files = paths_;
    closed.options.move_files = true;
    closed.options.write_global_seqno = false;  // A table never changes.
    return closed;
  }

 private:
  absl::Status BeginFile() {
    paths_.push_back(
        fmt::format("{}/{}-{}{}", directory_, family_->GetName(), paths_.size(), kBulkExtension));
    room_ = options_.write_buffer_size;
    return ToStatus(writer_.Open(paths_.back()), "beginning a table");
  }

  absl::Status EndFile() {
    room_.reset();
    return ToStatus(writer_.Finish(), "ending a table");
  }

  const std::string directory_;
  rocksdb::ColumnFamilyHandle* const family_;
  const rocksdb::Options options_;
  rocksdb::SstFileWriter writer_;
  std::vector<std::string> paths_;
  std::optional<std::size_t> room_;  // Bytes that the last file still takes. Nothing: it is not open.
};

class RocksBulkWrite final : public BulkWrite {
 public:
  RocksBulkWrite(OrderedKv& kv, rocksdb::DB& db, std::span<rocksdb::ColumnFamilyHandle* const> families,
                 std::size_t least_bytes)
      : kv_(kv), db_(db), families_(families), least_bytes_(least_bytes) {}

  absl::Status Put(Family family, std::string_view key, std::string_view value) override {
    if (!files_.empty()) return PutInFile(family, key, value);
    few_.push_back({.family = family, .key = std::string(key), .value = std::string(value)});
    few_bytes_ += key.size() + value.size();
    if (few_bytes_ < least_bytes_) return absl::OkStatus();
    for (const Row& row : std::exchange(few_, {})) {
      CAIRN_RETURN_IF_ERROR(PutInFile(row.family, row.key, row.value));
    }
    return absl::OkStatus();
  }

  absl::Status Finish() override { return files_.empty() ? WriteFew() : Ingest(); }

 private:
  struct Row {
    Family family;
    std::string key;
    std::string value;
  };

  absl::Status PutInFile(Family family, std::string_view key, std::string_view value) {
    const auto place = files_.try_emplace(family, db_, families_[static_cast<std::size_t>(family)]).first;
    return place->second.Put(key, value);
  }

  absl::Status WriteFew() {
    const std::unique_ptr<WriteBatch> batch = kv_.NewBatch();
    for (const Row& row : few_) batch->Put(row.family, row.key, row.value);
    return kv_.Write(*batch);
  }

  absl::Status Ingest() {
    std::vector<rocksdb::IngestExternalFileArg> closed;
    for (auto& [family, files] : files_) {
      CAIRN_ASSIGN_OR_RETURN(closed.emplace_back(), files.Close());
    }
    // What is ingested is durable at once, and must not be so before the writes that came first.
    CAIRN_RETURN_IF_ERROR(kv_.FlushAll());
    // While nobody has a snapshot, files of new keys count as older than any: also than one taken meanwhile.
    const rocksdb::ManagedSnapshot keeps_order(&db_);
    return ToStatus(db_.IngestExternalFiles(closed), "ingesting tables");
  }

  OrderedKv& kv_;
  rocksdb::DB& db_;
  const std::span<rocksdb::ColumnFamilyHandle* const> families_;
  const std::size_t least_bytes_;
  std::vector<Row> few_;  // Until there are files.
  std::size_t few_bytes_ = 0;
  std::map<Family, FamilyFiles> files_;
};

}  // namespace

std::unique_ptr<BulkWrite> MakeRocksBulkWrite(OrderedKv& kv, rocksdb::DB& db,
                                              std::span<rocksdb::ColumnFamilyHandle* const> families,
                                              std::size_t least_bytes) {
  return std::make_unique<RocksBulkWrite>(kv, db, families, least_bytes);
}

absl::Status RemoveBulkFiles(const std::string& directory) {
  std::error_code error;
  for (std::filesystem::directory_iterator it(directory, error), end; !error && it != end;) {
    if (it->path().extension() == kBulkExtension) std::filesystem::remove(it->path(), error);
    if (!error) it.increment(error);
  }
  if (!error) return absl::OkStatus();
  return absl::InternalError(
      fmt::format("cannot remove the files *{} in {}: {}", kBulkExtension, directory, error.message()));
}

}  // namespace cairn::kv
