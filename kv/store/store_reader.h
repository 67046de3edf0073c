#pragma once

#include <absl/status/statusor.h>

#include <cstddef>
#include <functional>
#include <memory>

#include "kv/store/generation.h"
#include "kv/store/history_scans.h"
#include "kv/store/range/range_cursor.h"
#include "kv/store/reader.h"
#include "kv/store/record_cache.h"
#include "kv/store/view.h"

namespace cairn::kv {

// Implements Reader on the generation that is current when a call begins.
class StoreReader final : public Reader {
 public:
  StoreReader(std::function<std::shared_ptr<Generation>()> generation, std::size_t sort_bytes)
      : generation_(std::move(generation)), sort_memory_(std::make_shared<ByteBudget>(sort_bytes)) {}

  [[nodiscard]] Revision current_revision() const override;
  [[nodiscard]] Revision compacted_revision() const override;
  absl::StatusOr<EncodedResponse> Range(const etcdserverpb::RangeRequest& request,
                                        const ReadLimits& limits) override;
  absl::StatusOr<std::unique_ptr<RangeCursor>> OpenRange(const etcdserverpb::RangeRequest& request,
                                                         const StreamLimits& limits) override;
  absl::StatusOr<EncodedResponse> ReadOnlyTxn(const etcdserverpb::TxnRequest& request,
                                              const ReadLimits& limits) override;
  absl::StatusOr<HistoryChunk> ReadHistory(RevisionId from, const KeyRange* range,
                                           const HistoryLimits& limits) override;
  absl::StatusOr<std::vector<StampRun>> ReadStamps(Revision first, Revision last,
                                                   std::size_t max_runs) override;
  absl::StatusOr<std::optional<Payload>> RecordBefore(Revision revision, RevisionId replaced) override;
  absl::StatusOr<Hash> HashKv(Revision revision) override;
  absl::StatusOr<std::optional<LeaseStatus>> FindLease(LeaseId id, LeaseKeys keys,
                                                       const ReadLimits& limits) override;
  [[nodiscard]] std::vector<LeaseId> Leases() const override;
  absl::StatusOr<std::uint64_t> PriceDeletion(const DeletedKeys& keys, const ReadLimits& limits) override;
  [[nodiscard]] Sizes sizes() const override;
  [[nodiscard]] OperationCounts& operation_counts() override { return operation_counts_; }

  void ReleaseIdleViews() { idle_views_->Clear(); }

 private:
  // What the lagging watches of one generation share.
  struct CatchUpCaches {
    explicit CatchUpCaches(const StoreOptions& options)
        : readahead(options.record_cache_bytes / 8), scans(options.record_cache_bytes / 2) {}

    RecordReadahead readahead;
    HistoryScans scans;
  };
  std::shared_ptr<CatchUpCaches> CachesOf(const std::shared_ptr<Generation>& generation);

  std::function<std::shared_ptr<Generation>()> generation_;
  const std::shared_ptr<ByteBudget> sort_memory_;  // Shared with cursors.
  const std::shared_ptr<IdleViews> idle_views_ = std::make_shared<IdleViews>();
  absl::Mutex mu_;
  std::weak_ptr<Generation> caches_generation_ ABSL_GUARDED_BY(mu_);
  std::shared_ptr<CatchUpCaches> caches_ ABSL_GUARDED_BY(mu_);
  OperationCounts operation_counts_;
};

// Implements Reader::ReadHistory() on a view.
absl::StatusOr<HistoryChunk> ReadHistoryOf(const View& view, RevisionId from, const KeyRange* range,
                                           const HistoryLimits& limits);

// Implements Reader::HashKv() on a view.
absl::StatusOr<Reader::Hash> HashHistory(const View& view, Revision revision);

}  // namespace cairn::kv
