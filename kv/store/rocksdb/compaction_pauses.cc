#include "kv/store/rocksdb/compaction_pauses.h"

#include <utility>

#include "kv/store/background/priority.h"

namespace cairn::kv {
namespace {

// Set while this thread merges tables, during which it does not hold the database's mutex.
thread_local bool t_merging = false;
// Kept from OnCompactionBegin(), because RocksDB 7 does not set the reason of a subcompaction.
thread_local bool t_automatic = false;

class CompactionPauses final : public rocksdb::EventListener {
 public:
  explicit CompactionPauses(std::function<bool()> is_urgent) : is_urgent_(std::move(is_urgent)) {}

  void OnCompactionBegin(rocksdb::DB* /*db*/, const rocksdb::CompactionJobInfo& info) override {
    t_automatic = info.compaction_reason != rocksdb::CompactionReason::kManualCompaction;
  }

  void OnSubcompactionBegin(const rocksdb::SubcompactionJobInfo& /*info*/) override { t_merging = true; }
  void OnSubcompactionCompleted(const rocksdb::SubcompactionJobInfo& /*info*/) override { t_merging = false; }

  // Reads, because a compaction that drops all of its rows writes nothing.
  bool ShouldBeNotifiedOnFileIO() override { return true; }
  void OnFileReadFinish(const rocksdb::FileOperationInfo& /*info*/) override {
    if (!t_merging) return;
    if (!t_automatic) return BackgroundThread::MaybePause();
    PauseWhileWritesQueue(is_urgent_);
  }

 private:
  const std::function<bool()> is_urgent_;
};

}  // namespace

std::shared_ptr<rocksdb::EventListener> MakeCompactionPauses(std::function<bool()> is_urgent) {
  return std::make_shared<CompactionPauses>(std::move(is_urgent));
}

}  // namespace cairn::kv
