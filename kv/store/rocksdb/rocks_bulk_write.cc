#include "kv/store/rocksdb/rocks_bulk_write.h"

#include <fmt/format.h>
#include <rocksdb/snapshot.h>
#include <rocksdb/sst_file_writer.h>

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <filesystem>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "kv/store/rocksdb/rocks_errors.h"
#include "raft/base/assert.h"
#include "raft/base/files.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

constexpr std::string_view kBulkExtension = ".bulk";  // RocksDB ignores this extension.

// Names are never reused: a file that could not be removed may be a hard link to a live table.
std::string NewBulkName() {
  static std::atomic<std::uint64_t> last{0};
  return fmt::format("{}{}", ++last, kBulkExtension);
}

// Stops RocksDB from removing the tables of a failed ingestion. If only the MANIFEST sync failed, the
// MANIFEST may still name them, and the store would never open again. Opening removes unreferenced tables.
class TableKeeper final : public rocksdb::FileSystemWrapper {
 public:
  using FileSystemWrapper::FileSystemWrapper;

  static rocksdb::Status Ingest(rocksdb::DB& db, const std::vector<rocksdb::IngestExternalFileArg>& files) {
    CAIRN_ASSERT(db.GetFileSystem()->IsInstanceOf(kName), "opened with {}", db.GetFileSystem()->Name());
    ingesting = true;
    rocksdb::Status status = db.IngestExternalFiles(files);
    ingesting = false;
    return status;
  }

  [[nodiscard]] const char* Name() const override { return kName; }
  rocksdb::IOStatus DeleteFile(const std::string& path, const rocksdb::IOOptions& options,
                               rocksdb::IODebugContext* debug) override {
    if (ingesting && path.ends_with(".sst")) return rocksdb::IOStatus::OK();
    return target()->DeleteFile(path, options, debug);
  }

 private:
  static constexpr const char* kName = "TableKeeper";
  static inline thread_local bool ingesting = false;
};

// A file that is served from memory, so that reading it cannot fail.
class LoadedFile final : public rocksdb::FSRandomAccessFile {
 public:
  explicit LoadedFile(std::string bytes) : bytes_(std::move(bytes)) {}

  rocksdb::IOStatus Read(std::uint64_t offset, std::size_t size, const rocksdb::IOOptions& /*options*/,
                         rocksdb::Slice* result, char* scratch,
                         rocksdb::IODebugContext* /*debug*/) const override {
    *result = {scratch, offset < bytes_.size() ? bytes_.copy(scratch, size, offset) : 0};
    return rocksdb::IOStatus::OK();
  }

 private:
  const std::string bytes_;
};

// Reads each file of a bulk write from the disk only once. After it has verified a file, RocksDB 7.8 reads
// the first and the last block again for the file's key range, and ignores an error or a wrong checksum then.
// It would record a wrong range, and lookups would skip the file. RocksDB opens one such file at a time.
class BulkFileLoader final : public rocksdb::FileSystemWrapper {
 public:
  using FileSystemWrapper::FileSystemWrapper;

  [[nodiscard]] const char* Name() const override { return "BulkFileLoader"; }
  rocksdb::IOStatus NewRandomAccessFile(const std::string& path, const rocksdb::FileOptions& options,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                                        rocksdb::IODebugContext* debug) override {
    rocksdb::IOStatus status = target()->NewRandomAccessFile(path, options, file, debug);
    if (!status.ok() || !path.ends_with(kBulkExtension)) return status;
    std::uint64_t size = 0;
    status = target()->GetFileSize(path, options.io_options, &size, debug);
    if (!status.ok()) return status;
    std::string bytes(size, '\0');
    rocksdb::Slice read;
    status = (*file)->Read(0, size, options.io_options, &read, bytes.data(), debug);
    if (!status.ok()) return status;
    bytes.resize(read.size());  // The verification rejects a file that is too short.
    *file = std::make_unique<LoadedFile>(std::move(bytes));
    return status;
  }
};

// Writes the rows of one column family into files no larger than a flush would produce.
class FamilyFiles {
 public:
  FamilyFiles(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family)
      : db_(db),
        family_(family),
        options_(db.GetOptions(family)),
        writer_(rocksdb::EnvOptions(options_), options_, family, /*invalidate_page_cache=*/false) {}
  ~FamilyFiles() {
    for (const std::string& path : paths_) files::RemoveTree(path);
  }
  FamilyFiles(const FamilyFiles&) = delete;
  FamilyFiles& operator=(const FamilyFiles&) = delete;

  absl::Status Put(std::string_view key, std::string_view value) {
    if (paths_.empty()) first_row_ = {std::string(key), std::string(value)};
    if (!remaining_bytes_) CAIRN_RETURN_IF_ERROR(BeginFile());
    CAIRN_RETURN_IF_ERROR(ToStatus(writer_.Put(key, value), "writing a table"));
    *remaining_bytes_ -= std::min(*remaining_bytes_, key.size() + value.size());
    return *remaining_bytes_ == 0 ? EndFile() : absl::OkStatus();
  }

  // REQUIRES: the column family's memtables are flushed.
  absl::StatusOr<rocksdb::IngestExternalFileArg> Close() {
    CAIRN_RETURN_IF_ERROR(EndFile());
    if (kCanIngestAtLevelZero && MayHaveTables()) CAIRN_RETURN_IF_ERROR(ForceLevelZero());
    rocksdb::IngestExternalFileArg closed;
    closed.column_family = family_;
    closed.external_files = paths_;
    closed.options.move_files = true;
    closed.options.write_global_seqno = false;  // Tables must stay immutable.
    // Otherwise a file with an unreadable first block is silently ingested as empty.
    closed.options.verify_checksums_before_ingest = true;
    return closed;
  }

 private:
  [[nodiscard]] bool MayHaveTables() const {
    std::uint64_t bytes = 0;
    return !db_.GetIntProperty(family_, rocksdb::DB::Properties::kLiveSstFilesSize, &bytes) || bytes > 0;
  }

  // Files that overlap each other all go to level 0. That needs no IngestionGate, and reads no old table
  // while readers wait.
  absl::Status ForceLevelZero() {
    CAIRN_RETURN_IF_ERROR(Put(first_row_.first, first_row_.second));
    return EndFile();
  }

  absl::Status BeginFile() {
    paths_.push_back(db_.GetName() + "/" + NewBulkName());
    // Smaller files would soon be so many in level 0 that RocksDB stalls writes.
    constexpr std::uint64_t kEnoughBytes = 4 << 20;
    remaining_bytes_ = std::min<std::size_t>(options_.write_buffer_size,
                                             std::max(options_.target_file_size_base, kEnoughBytes));
    return ToStatus(writer_.Open(paths_.back()), "beginning a table");
  }

  absl::Status EndFile() {
    if (!std::exchange(remaining_bytes_, std::nullopt)) return absl::OkStatus();
    return ToStatus(writer_.Finish(), "ending a table");
  }

  rocksdb::DB& db_;
  rocksdb::ColumnFamilyHandle* const family_;
  const rocksdb::Options options_;
  rocksdb::SstFileWriter writer_;
  std::vector<std::string> paths_;
  std::pair<std::string, std::string> first_row_;
  std::optional<std::size_t> remaining_bytes_;  // Space left in the open file; nullopt if none is open.
};

class RocksBulkWrite final : public BulkWrite {
 public:
  RocksBulkWrite(OrderedKv& kv, rocksdb::DB& db, IngestionGate& gate,
                 std::span<rocksdb::ColumnFamilyHandle* const> families, std::size_t min_ingest_bytes)
      : kv_(kv), db_(db), gate_(gate), families_(families), min_ingest_bytes_(min_ingest_bytes) {}

  absl::Status Put(Family family, std::string_view key, std::string_view value) override {
    if (!files_.empty()) return PutInFile(family, key, value);
    buffered_.push_back({.family = family, .key = std::string(key), .value = std::string(value)});
    buffered_bytes_ += key.size() + value.size();
    if (buffered_bytes_ < min_ingest_bytes_) return absl::OkStatus();
    for (const Row& row : std::exchange(buffered_, {})) {
      CAIRN_RETURN_IF_ERROR(PutInFile(row.family, row.key, row.value));
    }
    return absl::OkStatus();
  }

  absl::Status Finish() override { return files_.empty() ? WriteAsBatch() : Ingest(); }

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

  absl::Status WriteAsBatch() {
    const std::unique_ptr<WriteBatch> batch = kv_.NewBatch();
    for (const Row& row : buffered_) batch->Put(row.family, row.key, row.value);
    return kv_.Write(*batch);
  }

  absl::Status Ingest() {
    // Ingested files are durable immediately, so earlier writes must be flushed first.
    CAIRN_RETURN_IF_ERROR(kv_.FlushAll());
    std::vector<rocksdb::IngestExternalFileArg> closed;
    for (auto& [family, files] : files_) {
      CAIRN_ASSIGN_OR_RETURN(closed.emplace_back(), files.Close());
    }
    // Without a live snapshot, files of new keys get sequence number 0 and would appear in a snapshot taken
    // during the ingestion. ForceLevelZero() needs it too.
    const rocksdb::ManagedSnapshot keeps_order(&db_);
    return ToStatus(gate_.Guard([&] { return TableKeeper::Ingest(db_, closed); }), "ingesting tables");
  }

  OrderedKv& kv_;
  rocksdb::DB& db_;
  IngestionGate& gate_;
  const std::span<rocksdb::ColumnFamilyHandle* const> families_;
  const std::size_t min_ingest_bytes_;
  std::vector<Row> buffered_;  // Rows held until `min_ingest_bytes_` is reached.
  std::size_t buffered_bytes_ = 0;
  std::map<Family, FamilyFiles> files_;
};

}  // namespace

rocksdb::Status IngestionGate::Guard(absl::FunctionRef<rocksdb::Status()> ingest) {
  {
    const absl::MutexLock lock(&mu_, absl::Condition(&open_));
    open_ = false;
    const auto is_empty = [this]() ABSL_SHARED_LOCKS_REQUIRED(mu_) { return inside_.empty(); };
    mu_.Await(absl::Condition(&is_empty));
  }
  rocksdb::Status status = ingest();
  const absl::MutexLock lock(&mu_);
  CAIRN_ASSERT(inside_.empty(), "{} compactions entered during an ingestion", inside_.size());
  open_ = true;
  return status;
}

void IngestionGate::Enter(int job) {
  mu_.Await(absl::Condition(&open_));
  inside_.insert(job);
}

void IngestionGate::OnCompactionBegin(rocksdb::DB* /*db*/, const rocksdb::CompactionJobInfo& info) {
  const absl::MutexLock lock(&mu_);
  Enter(info.job_id);
}

void IngestionGate::OnSubcompactionBegin(const rocksdb::SubcompactionJobInfo& info) {
  const absl::MutexLock lock(&mu_);
  if (inside_.erase(info.job_id) > 0) merging_.insert(info.job_id);
}

void IngestionGate::OnSubcompactionCompleted(const rocksdb::SubcompactionJobInfo& info) {
  const absl::MutexLock lock(&mu_);
  if (merging_.erase(info.job_id) > 0) Enter(info.job_id);
}

void IngestionGate::OnCompactionCompleted(rocksdb::DB* /*db*/, const rocksdb::CompactionJobInfo& info) {
  const absl::MutexLock lock(&mu_);
  inside_.erase(info.job_id);
  merging_.erase(info.job_id);
}

std::unique_ptr<rocksdb::Env> NewEnvForBulkWrites(const std::shared_ptr<rocksdb::FileSystem>& below) {
  return rocksdb::NewCompositeEnv(std::make_shared<TableKeeper>(std::make_shared<BulkFileLoader>(below)));
}

std::unique_ptr<BulkWrite> MakeRocksBulkWrite(OrderedKv& kv, rocksdb::DB& db, IngestionGate& gate,
                                              std::span<rocksdb::ColumnFamilyHandle* const> families,
                                              std::size_t min_ingest_bytes) {
  return std::make_unique<RocksBulkWrite>(kv, db, gate, families, min_ingest_bytes);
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
