#include "kv/apply/database.h"

#include <utility>

#include "kv/apply/state_machine.h"
#include "kv/model/errors.h"
#include "kv/store/attached_keys.h"
#include "kv/store/directory/disk_store_directory.h"
#include "kv/store/prefix_quota/recount.h"
#include "kv/store/schema/follow_rows.h"
#include "kv/store/store.h"
#include "kv/store/worker.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

class StoreDatabase final : public KvDatabase {
 public:
  StoreDatabase(std::unique_ptr<StoreDirectory> store_directory, std::unique_ptr<Store> store,
                const DatabaseOptions& options)
      : store_directory_(std::move(store_directory)),
        store_(std::move(store)),
        machine_(*store_, {.batch_bytes = options.batch_bytes,
                           .max_response_bytes = options.max_response_bytes,
                           .max_session_response_bytes = options.max_session_response_bytes,
                           .pin_bytes = options.store.pin_bytes,
                           .feed_bytes = options.feed_bytes,
                           .response_memory = options.response_memory,
                           .detector = options.detector,
                           .on_login = options.on_login,
                           .on_disk_report = options.on_disk_report,
                           .allow_overlapping_writes = options.allow_overlapping_writes}) {}

  [[nodiscard]] Reader& reader() override { return store_->reader(); }
  [[nodiscard]] raft::StateMachine& state_machine() override { return machine_; }
  void SetFeed(RevisionFeed* feed) override { machine_.SetFeed(feed); }
  [[nodiscard]] std::shared_ptr<const Members> members() const override {
    return store_->generation()->members();
  }
  [[nodiscard]] Members genesis() const override { return store_->generation()->genesis(); }
  [[nodiscard]] std::shared_ptr<const Alarms> alarms() const override {
    return store_->generation()->alarms();
  }
  [[nodiscard]] std::shared_ptr<const auth::State> auth() const override {
    return store_->generation()->auth();
  }
  [[nodiscard]] std::shared_ptr<const PrefixQuotaTable> quotas() const override {
    return store_->generation()->quotas().shared();
  }
  absl::StatusOr<std::vector<PrefixQuotaCorrection>> RecountQuotas(
      absl::FunctionRef<bool(const PrefixQuota&)> selects, const std::stop_token& stop) override {
    return kv::RecountQuotas(store_->generation(), selects, stop);
  }
  [[nodiscard]] ClusterVersion cluster_version() const override {
    return store_->generation()->cluster_version();
  }
  [[nodiscard]] FollowState follow() const override { return store_->generation()->follow(); }
  [[nodiscard]] const std::atomic<FollowPhase>& follow_phase() const override {
    return machine_.follow_phase();
  }
  [[nodiscard]] absl::StatusOr<bool> WasConvertedFromEtcd() const override {
    const std::shared_ptr<Generation> generation = store_->generation();
    CAIRN_ASSIGN_OR_RETURN(const auto row, generation->kv().Get(Family::kMeta, schema::kOriginRow));
    return row != nullptr;
  }
  absl::StatusOr<std::optional<std::string>> SeekLeasedKey(LeaseId id, std::string_view from) override {
    return SeekAttachedKey(store_->generation()->kv(), id, from);
  }
  [[nodiscard]] StateDigest digest() const override { return store_->generation()->digests().latest(); }
  [[nodiscard]] std::optional<std::uint64_t> DigestAt(raft::Index index) const override {
    return store_->generation()->digests().At(index);
  }
  [[nodiscard]] bool is_unconfirmed_copy() const override { return store_->is_unconfirmed_copy(); }
  LeaseState leases() override {
    const std::shared_ptr<Generation> generation = store_->generation();
    return {
        .leases = std::shared_ptr<const LeaseTable>(generation, &generation->leases()),
        .sessions = std::shared_ptr<const SessionTable>(generation, &generation->sessions()),
        .time = generation->state().time,
        .expiry_suspended = generation->alarms()->Has(AlarmType::kCorrupt) || SuspendsExpiry(follow_phase())};
  }
  [[nodiscard]] const LeaseCounts& lease_counts() const override { return machine_.lease_counts(); }
  void WhenCompacted(Revision revision, absl::AnyInvocable<void(absl::Status)> done) override {
    store_->WhenCompacted(revision, std::move(done));
  }
  [[nodiscard]] Revision removed_revision() const override {
    return store_->generation()->compactor().status().done;
  }
  void ReclaimSpace(Room room) override { store_->ReclaimSpace(room); }
  absl::Status Defragment() override { return store_->Defragment(); }
  void CancelWaiters(absl::Status error) override { store_->CancelWaiters(error); }
  [[nodiscard]] std::vector<std::string> Tables() const override {
    return store_->generation()->kv().Tables();
  }
  absl::Status CheckTable(const std::string& path) override {
    return store_->generation()->kv().CheckTable(path);
  }
  absl::StatusOr<std::unique_ptr<StoreImage>> MakeImage() override {
    if (follow_phase() == FollowPhase::kLoading) return errors::LoadingFromEtcd();
    return store_->MakeImage();
  }
  absl::Status Close() override { return store_->Close(); }

 private:
  std::unique_ptr<StoreDirectory> store_directory_;  // Null if not owned.
  std::unique_ptr<Store> store_;
  KvStateMachine machine_;
};

absl::StatusOr<std::unique_ptr<KvDatabase>> Make(StoreDirectory& store_directory,
                                                 std::unique_ptr<StoreDirectory> owned,
                                                 std::unique_ptr<Worker> worker,
                                                 const DatabaseOptions& options, const Members& bootstrap) {
  CAIRN_ASSIGN_OR_RETURN(std::unique_ptr<Store> store,
                         Store::Open(store_directory, std::move(worker), options.store, bootstrap));
  if (options.response_memory != nullptr) {
    options.response_memory->files().SetLocation(store->generation()->store().scratch,
                                                 options.store.scratch_reserve_bytes);
  }
  return std::make_unique<StoreDatabase>(std::move(owned), std::move(store), options);
}

}  // namespace

absl::StatusOr<std::unique_ptr<KvDatabase>> KvDatabase::Open(const std::string& directory,
                                                             const DatabaseOptions& options,
                                                             const Members& bootstrap) {
  auto store_directory = std::make_unique<DiskStoreDirectory>(directory, options.store);
  StoreDirectory& reference = *store_directory;
  return Make(reference, std::move(store_directory), MakeThreadWorker(options.store.compaction_pause),
              options, bootstrap);
}

absl::StatusOr<std::unique_ptr<KvDatabase>> KvDatabase::OpenInMemory(StoreDirectory& store_directory,
                                                                     const DatabaseOptions& options,
                                                                     const Members& bootstrap) {
  return OpenInMemory(store_directory, MakeInlineWorker(), options, bootstrap);
}

absl::StatusOr<std::unique_ptr<KvDatabase>> KvDatabase::OpenInMemory(StoreDirectory& store_directory,
                                                                     std::unique_ptr<Worker> worker,
                                                                     const DatabaseOptions& options,
                                                                     const Members& bootstrap) {
  return Make(store_directory, nullptr, std::move(worker), options, bootstrap);
}

}  // namespace cairn::kv
