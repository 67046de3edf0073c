#pragma once

#include <rocksdb/file_system.h>
#include <rocksdb/listener.h>

#include <atomic>
#include <cstdint>
#include <memory>

// Keeps RocksDB within the free space of its disk (ADR 11).
namespace cairn::kv {

// In the error of a merge that does not fit.
inline constexpr const char* kMergeWaitsForSpace = "the merge waits for disk space";

// Tells the file system of WithSpaceChecks() which tables belong to a merge. Thread-safe.
class MergeSpace final : public rocksdb::EventListener {
 public:
  // Whether a merge has failed for space, and its column family has not merged level 0 since.
  [[nodiscard]] bool lacks_space() const { return failed_families_.load() != 0; }

  void OnCompactionBegin(rocksdb::DB* db, const rocksdb::CompactionJobInfo& info) override;
  void OnCompactionCompleted(rocksdb::DB* db, const rocksdb::CompactionJobInfo& info) override;
  void OnTableFileCreationStarted(const rocksdb::TableFileCreationBriefInfo& info) override;

 private:
  std::atomic<std::uint64_t> failed_families_{0};  // A bit for each ID.
};

// A file system whose writes draw on the reserve file (raft/log/reserve_file.h). A merge can be repeated
// later, and a flush cannot. So a merge starts only if its inputs fit into raft::ReserveFile::SpareBytes(),
// and fails as soon as its next write does not, which returns its space to the other writes.
std::shared_ptr<rocksdb::FileSystem> WithSpaceChecks(const std::shared_ptr<rocksdb::FileSystem>& below);

}  // namespace cairn::kv
