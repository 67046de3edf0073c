#include "kv/apply/database.h"

#include <utility>

#include "kv/apply/state_machine.h"
#include "kv/store/attached_keys.h"
#include "kv/store/directory/disk_home.h"
#include "kv/store/store.h"
#include "kv/store/worker.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

class StoreDatabase final : public KvDatabase {
 public:
  StoreDatabase(std::unique_ptr<StoreHome> home, std::unique_ptr<Store> store, const DatabaseOptions& options)
      : home_(std::move(home)),
        store_(std::move(store)),
        machine_(*store_, {.batch_bytes = options.batch_bytes,
                           .answer_bytes = options.answer_bytes,
                           .session_answer_bytes = options.session_answer_bytes,
                           .pin_bytes = options.store.pin_bytes,
                           .feed_bytes = options.feed_bytes,
                           .answers = options.answers,
                           .court = options.court,
                           .on_login = options.on_login}) {}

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
  [[nodiscard]] ClusterVersion cluster_version() const override {
    return store_->generation()->cluster_version();
  }
  absl::StatusOr<std::optional<std::string>> FirstLeasedKey(LeaseId id, std::string_view from) override {
    return FirstAttachedKey(store_->generation()->kv(), id, from);
  }
  [[nodiscard]] StateDigest digest() const override { return store_->generation()->digests().latest(); }
  [[nodiscard]] std::optional<std::uint64_t> DigestAt(raft::Index index) const override {
    return store_->generation()->digests().At(index);
  }
  LeaseState leases() override {
    const std::shared_ptr<Generation> generation = store_->generation();
    return {.book = std::shared_ptr<const LeaseBook>(generation, &generation->leases()),
            .sessions = std::shared_ptr<const SessionBook>(generation, &generation->sessions()),
            .time = generation->state().time,
            .held = generation->alarms()->Has(AlarmType::kCorrupt)};
  }
  [[nodiscard]] const LeaseCounts& lease_counts() const override { return machine_.lease_counts(); }
  void WhenCompacted(Revision revision, absl::AnyInvocable<void(absl::Status)> done) override {
    store_->WhenCompacted(revision, std::move(done));
  }
  absl::Status Defragment() override { return store_->Defragment(); }
  void GiveUpWaiting(absl::Status error) override { store_->GiveUpWaiting(error); }
  [[nodiscard]] std::vector<std::string> Tables() const override {
    return store_->generation()->kv().Tables();
  }
  absl::Status CheckTable(const std::string& path) override {
    return store_->generation()->kv().CheckTable(path);
  }
  absl::StatusOr<std::unique_ptr<StoreImage>> MakeImage() override { return store_->MakeImage(); }
  absl::Status Close() override { return store_->Close(); }

 private:
  std::unique_ptr<StoreHome> home_;  // Null if not owned.
  std::unique_ptr<Store> store_;
  KvStateMachine machine_;
};

absl::StatusOr<std::unique_ptr<KvDatabase>> Make(StoreHome& home, std::unique_ptr<StoreHome> owned,
                                                 std::unique_ptr<Worker> worker,
                                                 const DatabaseOptions& options, const Members& bootstrap) {
  CAIRN_ASSIGN_OR_RETURN(std::unique_ptr<Store> store,
                         Store::Open(home, std::move(worker), options.store, bootstrap));
  if (options.answers != nullptr) {
    options.answers->files().SetLocation(store->generation()->store().scratch,
                                         options.store.scratch_reserve_bytes);
  }
  return std::make_unique<StoreDatabase>(std::move(owned), std::move(store), options);
}

}  // namespace

absl::StatusOr<std::unique_ptr<KvDatabase>> KvDatabase::Open(const std::string& directory,
                                                             const DatabaseOptions& options,
                                                             const Members& bootstrap) {
  auto home = std::make_unique<DiskHome>(directory, options.store);
  StoreHome& reference = *home;
  return Make(reference, std::move(home), MakeThreadWorker(options.store.compaction_pause), options,
              bootstrap);
}

absl::StatusOr<std::unique_ptr<KvDatabase>> KvDatabase::OpenInMemory(StoreHome& home,
                                                                     const DatabaseOptions& options,
                                                                     const Members& bootstrap) {
  return OpenInMemory(home, MakeInlineWorker(), options, bootstrap);
}

absl::StatusOr<std::unique_ptr<KvDatabase>> KvDatabase::OpenInMemory(StoreHome& home,
                                                                     std::unique_ptr<Worker> worker,
                                                                     const DatabaseOptions& options,
                                                                     const Members& bootstrap) {
  return Make(home, nullptr, std::move(worker), options, bootstrap);
}

}  // namespace cairn::kv
