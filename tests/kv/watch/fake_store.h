#pragma once

#include <absl/synchronization/mutex.h>

#include <atomic>
#include <limits>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "kv/store/reader.h"

namespace cairn::kv {

// A put, or a delete if there is no value.
struct Change {
  std::string key;
  std::optional<std::string> value;
};

// A multi-version store in two maps, with the feed that the applier would drive. Thread-safe.
class FakeStore final : public Reader {
 public:
  void SetFeed(RevisionFeed* feed) { feed_ = feed; }

  // One revision with these changes, in order; deletions of keys that are not there are left out. Feeds it
  // unless feeding is held.
  Revision Commit(std::vector<Change> changes);
  Revision Put(std::string key, std::string value) { return Commit({{std::move(key), std::move(value)}}); }
  Revision Delete(std::string key) { return Commit({{std::move(key), std::nullopt}}); }
  void Compact(Revision revision);

  // Revisions become readable but are not fed until ReleaseFeed().
  void HoldFeed() { held_ = true; }
  void ReleaseFeed();
  // From now on, revisions of more than `events` changes are fed without them, but with their keys' range.
  void LimitFed(std::size_t events) { fed_limit_ = events; }
  // Simulates a snapshot: the held revisions are never fed.
  void ReplaceState();

  Revision current_revision() const override;
  Revision compacted_revision() const override;
  absl::StatusOr<HistoryChunk> ReadHistory(RevisionId from, const KeyRange* range,
                                           const HistoryLimits& limits) override;
  absl::StatusOr<std::vector<StampRun>> ReadStamps(Revision /*first*/, Revision /*last*/,
                                                   std::size_t /*max_runs*/) override {
    return std::vector<StampRun>();
  }
  absl::StatusOr<std::optional<Payload>> RecordBefore(Revision revision, RevisionId replaced) override;

  absl::StatusOr<EncodedResponse> Range(const etcdserverpb::RangeRequest&, const ReadLimits&) override;
  absl::StatusOr<std::unique_ptr<RangeCursor>> OpenRange(const etcdserverpb::RangeRequest&,
                                                         const StreamLimits&) override;
  absl::StatusOr<EncodedResponse> ReadOnlyTxn(const etcdserverpb::TxnRequest&, const ReadLimits&) override;
  absl::StatusOr<Hash> HashKv(Revision) override;
  absl::StatusOr<std::optional<LeaseStatus>> FindLease(LeaseId, LeaseKeys, const ReadLimits&) override {
    return std::nullopt;
  }
  std::vector<LeaseId> Leases() const override { return {}; }
  absl::StatusOr<std::uint64_t> PriceDeletion(const DeletedKeys& /*keys*/,
                                              const ReadLimits& /*limits*/) override {
    return absl::UnimplementedError("no deletion is priced here");
  }
  Sizes sizes() const override { return {}; }
  [[nodiscard]] OperationCounts& operation_counts() override { return operation_counts_; }

  // Every revision ever committed, compacted ones too.
  std::vector<std::shared_ptr<const RevisionEvents>> AllRevisions() const;

  std::atomic<int> history_reads{0};
  std::atomic<std::size_t> history_events{0};        // Returned by those reads.
  std::atomic<std::size_t> largest_history_read{0};  // In bytes scanned.
  std::atomic<int> record_reads{0};
  // The next reads of the history fail with this.
  absl::Status history_error;

 private:
  struct Live {
    RevisionId id;
    std::int64_t created = 0;
    std::int64_t version = 0;
  };

  RevisionFeed* feed_ = nullptr;
  bool held_ = false;
  std::size_t fed_limit_ = std::numeric_limits<std::size_t>::max();
  std::vector<std::shared_ptr<const RevisionEvents>> unfed_;

  mutable absl::Mutex mu_;
  std::vector<std::shared_ptr<const RevisionEvents>> revisions_;  // Starts at revision 2.
  std::map<std::string, Live> live_;
  std::map<RevisionId, Payload> records_;
  Revision compacted_ = kNeverCompacted;
  OperationCounts operation_counts_;
};

}  // namespace cairn::kv
