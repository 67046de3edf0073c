#include "kv/etcd/format/export_stream.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "kv/etcd/format/backup_label.h"
#include "kv/etcd/format/bolt_writer.h"
#include "kv/etcd/format/export_store.h"
#include "kv/recovery/backup/sha256.h"
#include "raft/base/status.h"

namespace cairn::kv::etcd {
namespace {

// A bbolt file begins with its size and root page, which are known last. So the export runs twice: the first
// pass keeps only the leading pages, and the second yields the others in order.
class ExportStream final : public BackupStream {
 public:
  ExportStream(std::unique_ptr<StoreImage> image, std::shared_ptr<OrderedKv> kv, StoreExport store)
      : image_(std::move(image)), kv_(std::move(kv)), store_(std::move(store)) {
    BeginPass();
  }

  absl::StatusOr<bool> Prepare() override {
    CAIRN_ASSIGN_OR_RETURN(const bool finished, store_.Step(*writer_));
    piece_.clear();
    if (!finished) return false;
    announced_head_ = head_;
    piece_ = head_;
    SetBackupLabel(piece_, BackupLabel{.keys = store_.state().live_keys});
    BeginPass();
    return true;
  }

  [[nodiscard]] std::uint64_t bytes() const override { return bytes_; }

  absl::StatusOr<std::string> Next() override {
    while (piece_.empty() && !finished_) {
      CAIRN_ASSIGN_OR_RETURN(finished_, store_.Step(*writer_));
    }
    if (finished_ && head_ != announced_head_)
      return absl::InternalError("the checkpoint changed during the snapshot");
    digest_.Add(piece_);
    return std::exchange(piece_, {});
  }

  [[nodiscard]] std::string Digest() override { return digest_.Finish(); }

 private:
  void BeginPass() {
    head_.clear();
    writer_.emplace([this](std::uint64_t offset, std::string_view pages) {
      (offset < writer_->head_bytes() ? head_ : piece_).append(pages);
      bytes_ = std::max<std::uint64_t>(bytes_, offset + pages.size());
      return absl::OkStatus();
    });
  }

  const std::unique_ptr<StoreImage> image_;
  const std::shared_ptr<OrderedKv> kv_;
  StoreExport store_;
  std::optional<bolt::BucketWriter> writer_;
  std::string head_;            // The leading pages of this pass.
  std::string announced_head_;  // The leading pages of the first pass.
  std::string piece_;
  std::uint64_t bytes_ = 0;
  bool finished_ = false;  // The second pass.
  recovery::Sha256 digest_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<BackupStream>> OpenExportStream(std::unique_ptr<StoreImage> image) {
  CAIRN_ASSIGN_OR_RETURN(std::shared_ptr<OrderedKv> kv, image->Open());
  CAIRN_ASSIGN_OR_RETURN(StoreExport store, StoreExport::Open(*kv));
  return std::make_unique<ExportStream>(std::move(image), std::move(kv), std::move(store));
}

}  // namespace cairn::kv::etcd
