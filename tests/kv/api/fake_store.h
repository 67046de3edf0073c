#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "etcd/rpc.pb.h"
#include "kv/apply/kv_result.h"
#include "kv/store/reader.h"

namespace cairn::kv::api {

// A map of each key's latest value: enough to test the API, not the store's semantics. Thread-safe.
class FakeStore final : public Reader {
 public:
  // Applies one command as a state machine would.
  absl::StatusOr<std::unique_ptr<raft::ApplyResult>> Apply(const Payload& command);

  // Later commands fail with this.
  void SetApplyError(const absl::Status& status);
  // The next Range, streamed or not, returns one value of this size by reference.
  void SetBigValue(std::size_t bytes) { big_value_ = bytes; }

  // Streamed ranges end with this once they have given so many pieces.
  void FailStreamsAfter(int pieces, const absl::Status& status);
  // Waits until `count` cursors are open.
  void AwaitCursors(int count);

  // Whether ranges have to wait for the disk from now on.
  void SetCold(bool cold) { cold_ = cold; }

  // Later reads scan this many keys. Those whose limits allow it block until ReleaseReads(), and meanwhile
  // reserve the big value if their memory is counted.
  void HoldReads(std::uint64_t keys);
  void AwaitHeldReads(int count);
  void ReleaseReads();

  [[nodiscard]] Revision current_revision() const override;
  [[nodiscard]] Revision compacted_revision() const override { return Revision{compacted_.load()}; }
  absl::StatusOr<EncodedResponse> Range(const etcdserverpb::RangeRequest& request,
                                        const ReadLimits& limits) override;
  absl::StatusOr<std::unique_ptr<RangeCursor>> OpenRange(const etcdserverpb::RangeRequest& request,
                                                         const StreamLimits& limits) override;
  absl::StatusOr<EncodedResponse> ReadOnlyTxn(const etcdserverpb::TxnRequest& request,
                                              const ReadLimits& limits) override;
  absl::StatusOr<HistoryChunk> ReadHistory(RevisionId from, const KeyRange* range,
                                           const HistoryLimits& limits) override;
  absl::StatusOr<std::vector<StampRun>> ReadStamps(Revision /*first*/, Revision /*last*/,
                                                   std::size_t /*max_runs*/) override {
    return std::vector<StampRun>();
  }
  absl::StatusOr<std::optional<Payload>> RecordBefore(Revision revision, RevisionId replaced) override;
  absl::StatusOr<Hash> HashKv(Revision revision) override;
  absl::StatusOr<std::optional<LeaseStatus>> FindLease(LeaseId /*id*/, LeaseKeys /*keys*/,
                                                       const ReadLimits& /*limits*/) override {
    return std::nullopt;
  }
  [[nodiscard]] std::vector<LeaseId> Leases() const override { return {}; }
  absl::StatusOr<std::uint64_t> PriceDeletion(const DeletedKeys& /*keys*/,
                                              const ReadLimits& /*limits*/) override {
    return absl::UnimplementedError("no deletion is priced here");
  }
  [[nodiscard]] Sizes sizes() const override {
    return {.allocated = allocated, .in_use = 1024, .keys = 3, .leases = 2};
  }
  [[nodiscard]] OperationCounts& operation_counts() override { return operation_counts_; }

  std::atomic<std::uint64_t> allocated{4096};  // Reported by sizes().
  std::atomic<int> ranges{0};
  std::atomic<int> read_only_txns{0};
  std::atomic<int> pieces{0};             // Given by streamed ranges.
  std::atomic<std::size_t> collected{0};  // Bytes that a streamed range has collected but not returned.
  std::atomic<int> abandoned_reads{0};    // Held, and abandoned by the time they were released.

 private:
  std::atomic<bool> cold_{false};
  class Cursor;

  // Blocks while reads are held.
  absl::Status Hold(const ReadLimits& limits);

  mutable absl::Mutex mu_;
  std::map<std::string, mvccpb::KeyValue> keys_ ABSL_GUARDED_BY(mu_);
  std::int64_t revision_ ABSL_GUARDED_BY(mu_) = 1;
  absl::Status apply_error_ ABSL_GUARDED_BY(mu_);
  absl::Status stream_error_ ABSL_GUARDED_BY(mu_);
  int pieces_before_error_ ABSL_GUARDED_BY(mu_) = 0;
  int cursors_ ABSL_GUARDED_BY(mu_) = 0;
  std::atomic<std::int64_t> compacted_{-1};
  std::atomic<std::size_t> big_value_{0};
  absl::Mutex reads_mu_;
  std::uint64_t keys_of_a_read_ ABSL_GUARDED_BY(reads_mu_) = 0;
  int held_reads_ ABSL_GUARDED_BY(reads_mu_) = 0;
  OperationCounts operation_counts_;
};

}  // namespace cairn::kv::api
