#pragma once

#include <rocksdb/file_system.h>
#include <rocksdb/listener.h>

#include <atomic>
#include <cstdint>
#include <memory>

// What RocksDB does on a full disk (docs/internals/space.md).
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

// A file system whose calls wait for space (raft/base/space_need.h). Only a merge fails instead, which
// returns its space to the other writes, and it starts only if its inputs fit. `below` must support
// positioned appends.
std::shared_ptr<rocksdb::FileSystem> WithSpaceChecks(const std::shared_ptr<rocksdb::FileSystem>& below);

}  // namespace cairn::kv
