#pragma once

#include <cstddef>
#include <memory>
#include <span>
#include <string_view>
#include <vector>

#include "kv/apply/auth_effects.h"
#include "kv/apply/request.h"
#include "kv/lease/lease_state.h"
#include "kv/store/store.h"
#include "kv/store/writer.h"
#include "raft/replica/ports.h"

namespace cairn::kv {

// The replicated state machine. It applies committed entries to the store, notifies the feed, then completes
// waiting proposals. States and responses do not depend on how entries are grouped into calls. Threading:
// raft/replica/ports.h.
class KvStateMachine final : public raft::StateMachine {
 public:
  struct Options {
    std::size_t batch_bytes;
    std::size_t max_response_bytes;
    std::size_t max_session_response_bytes = SIZE_MAX;  // See DatabaseOptions.
    std::size_t pin_bytes;
    std::size_t feed_bytes = 32 << 20;
    ResponseMemory* response_memory = nullptr;
    DivergenceDetector* detector = nullptr;
    LoginListener on_login = nullptr;
    DiskReportListener on_disk_report = nullptr;
    bool allow_overlapping_writes = false;
  };

  // `store` outlives this.
  KvStateMachine(Store& store, const Options& options);

  // `feed` may be null. REQUIRES: Apply() is not running.
  void SetFeed(RevisionFeed* feed) { feed_ = feed; }

  [[nodiscard]] const std::atomic<FollowPhase>& follow_phase() const { return follow_phase_; }
  [[nodiscard]] const LeaseCounts& lease_counts() const { return lease_counts_; }

  [[nodiscard]] raft::SnapshotMeta recovered() const override;
  // After an error, items without a response keep their `done` callback.
  absl::Status Apply(std::span<raft::ApplyItem> items) override;
  void StartFlush() override { store_.StartFlush(); }
  [[nodiscard]] raft::EntryId flushed() const override { return store_.flushed(); }
  [[nodiscard]] std::uint64_t unflushed_bytes() const override;
  [[nodiscard]] bool has_compaction_backlog() const override;
  [[nodiscard]] std::uint64_t progress() const override { return batches_; }
  absl::StatusOr<std::unique_ptr<raft::SnapshotSource>> OpenSnapshot() override;
  absl::StatusOr<std::unique_ptr<raft::SnapshotSink>> ReceiveSnapshot(const raft::SnapshotMeta& meta,
                                                                      std::string_view manifest) override;
  absl::Status Install(std::unique_ptr<raft::SnapshotSink> sink) override;

 private:
  // A response that is deferred until its batch is visible.
  struct PendingResponse {
    raft::ApplyItem* item;  // Valid during the current Apply().
    std::unique_ptr<KvResult> result;
  };

  void PrefetchKeys(std::span<const raft::ApplyItem> items);
  // The result of the entry, null if it has none.
  absl::StatusOr<std::unique_ptr<KvResult>> ApplyEntry(const raft::Entry& entry, bool wants_response);
  void DeferResponse(raft::ApplyItem& item, std::unique_ptr<KvResult> result);
  absl::StatusOr<std::unique_ptr<KvResult>> ApplyCommand(const raft::Entry& entry, bool wants_response);
  absl::Status Commit();
  void DeliverDigestReports();
  [[nodiscard]] std::unique_ptr<Writer> NewWriter();

  Store& store_;
  const Options options_;
  RevisionFeed* feed_ = nullptr;
  LeaseCounts lease_counts_;
  std::atomic<std::uint64_t> batches_ = 0;  // Written to the store, also within an entry.
  AuthEffects auth_effects_;                // For the open batch.
  std::unique_ptr<Writer> writer_;          // Writes to the current generation.
  std::atomic<FollowPhase> follow_phase_{writer_->follow().phase};
  std::vector<PendingResponse> pending_responses_;  // For the open batch.
  std::vector<DigestReport> digest_reports_;        // For the open batch.
  std::size_t pending_bytes_ = 0;                   // Total body size of `pending_responses_`.
};

}  // namespace cairn::kv
