#include "kv/store/rocksdb/background_errors.h"

#include <utility>

#include "kv/store/rocksdb/rocks_status.h"

namespace cairn::kv {
namespace {

class BackgroundErrorHandler final : public rocksdb::EventListener {
 public:
  BackgroundErrorHandler(std::shared_ptr<const CompactionBacklog> backlog,
                         std::function<void(const absl::Status&)> on_damage)
      : backlog_(std::move(backlog)), on_damage_(std::move(on_damage)) {}

  void OnBackgroundError(rocksdb::BackgroundErrorReason reason, rocksdb::Status* error) override {
    // RocksDB removes the partial output and retries after a second. With a high backlog, flushes would wait
    // for a compaction that may never succeed.
    if (reason == rocksdb::BackgroundErrorReason::kCompaction && error->IsNoSpace() && !backlog_->high()) {
      *error = rocksdb::Status::OK();
      return;
    }
    *error = rocksdb::Status(*error, rocksdb::Status::kFatalError);
    const absl::Status status = ToStatus(*error, "flushing or compacting");
    if (on_damage_ && absl::IsDataLoss(status)) on_damage_(status);
  }

  void OnErrorRecoveryBegin(rocksdb::BackgroundErrorReason /*reason*/, rocksdb::Status /*error*/,
                            bool* recover) override {
    *recover = false;
  }

 private:
  const std::shared_ptr<const CompactionBacklog> backlog_;
  const std::function<void(const absl::Status&)> on_damage_;
};

}  // namespace

std::shared_ptr<rocksdb::EventListener> MakeBackgroundErrorHandler(
    std::shared_ptr<const CompactionBacklog> backlog, std::function<void(const absl::Status&)> on_damage) {
  return std::make_shared<BackgroundErrorHandler>(std::move(backlog), std::move(on_damage));
}

}  // namespace cairn::kv
