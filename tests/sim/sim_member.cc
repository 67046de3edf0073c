#include "tests/sim/sim_member.h"

#include <memory>
#include <utility>

#include "kv/membership/force_new_cluster.h"
#include "kv/store/worker.h"
#include "raft/base/assert.h"
#include "raft/base/rng.h"
#include "raft/base/status.h"
#include "raft/replica/restart.h"
#include "tests/sim/sim_clock.h"

namespace cairn::sim {
namespace {

// Simulates the store's background thread: tasks run sequentially after a random delay.
class SimWorker final : public kv::Worker {
 public:
  SimWorker(SimClock& clock, Rng& rng) : clock_(clock), rng_(rng) {}

  void Post(Urgency urgency, Task task) override {
    queue_->Post(urgency, std::move(task));
    const SimClock::Micros latest = urgency == Urgency::kSoon ? 20'000 : 50'000;
    clock_.After(rng_.Between(200, latest), [queue = std::weak_ptr<kv::ManualWorker>(queue_)] {
      if (const auto alive = queue.lock()) alive->RunOne();
    });
  }
  void Stop() override { queue_->Stop(); }

 private:
  SimClock& clock_;
  Rng& rng_;
  std::shared_ptr<kv::ManualWorker> queue_ = std::make_shared<kv::ManualWorker>();
};

}  // namespace

SimMember::SimMember(raft::NodeId id, const MemberOptions& options, kv::Members genesis,
                     const SimEnvironment& env)
    : id_(id), options_(options), genesis_(std::move(genesis)), env_(env) {
  conditions_.disk_max = options.disk_max;
  disk_.StopRecordingOperations();
}

SimMember::~SimMember() = default;

absl::Status SimMember::Start() {
  CAIRN_ASSERT(!up(), "member {} is up", id_);
  ++starts_;
  env_.trace.Add(env_.clock.now(), TraceEvent::kStart, id_.value());
  if (store_lost_) return absl::DataLossError("the store is damaged");
  CAIRN_ASSIGN_OR_RETURN(
      auto database,
      kv::KvDatabase::OpenInMemory(store_directory_, std::make_unique<SimWorker>(env_.clock, env_.rng),
                                   options_.database, genesis_));
  // RocksDB flushes when it likes, in the middle of a request as well.
  store_directory_.current().FlushAfterWrite(store_directory_.current().writes() + env_.rng.Between(1, 500));
  CAIRN_ASSIGN_OR_RETURN(raft::SegmentedLog::Opened opened, OpenLog());
  log_created_ = true;
  CAIRN_RETURN_IF_ERROR(Replay(opened.contents, *database, *opened.log));
  const raft::SnapshotMeta state = database->state_machine().recovered();
  CAIRN_ASSIGN_OR_RETURN(const raft::RestoredState restored,
                         raft::Reconcile(std::move(opened.contents), state, *opened.log));
  CAIRN_ASSERT(restored.applied >= bound_.after_kill, "member {} had applied entry {}, and restarts at {}",
               id_, bound_.after_kill, restored.applied);
  process_ = std::make_shared<SimProcess>(id_, starts_, options_, env_, conditions_, files_, restored,
                                          std::move(opened.log), std::move(database));
  process_->Begin(restored);
  return absl::OkStatus();
}

absl::StatusOr<raft::SegmentedLog::Opened> SimMember::OpenLog() {
  return raft::SegmentedLog::Open(disk_, {.segment_bytes = options_.log_segment_bytes,
                                          .spare_segments = 1,
                                          .must_exist = log_created_,
                                          .salt = raft::Salt{starts_},
                                          .keep_metadata = true});
}

// What a serializable read finds right after the start must be a real past state.
absl::Status SimMember::Replay(const raft::LogContents& contents, kv::KvDatabase& database,
                               raft::SegmentedLog& log) {
  const raft::Index flushed = database.digest().index;
  CAIRN_RETURN_IF_ERROR(raft::ReplayCommitted(id_, contents, database.state_machine(), log));
  const kv::StateDigest replayed = database.digest();
  for (const raft::Entry& entry : contents.entries) {
    if (entry.id.index > flushed && entry.id.index <= replayed.index) env_.oracle.Applying(entry);
  }
  if (replayed.index > flushed) env_.oracle.CheckDigest(id_, replayed.index.value(), replayed.value);
  env_.oracle.CheckState(id_, database.reader());
  return absl::OkStatus();
}

Volume SimMember::CopyVolume() {
  Volume volume{.files = files_, .store = store_directory_.current().Serialize()};
  const std::vector<std::string> names = *disk_.List();
  for (const std::string& name : names) volume.log[name] = disk_.Contents(name);
  return volume;
}

void SimMember::ReplaceVolume(const Volume& volume) {
  CAIRN_ASSERT(!up(), "member {} is up", id_);
  const std::vector<std::string> names = *disk_.List();
  for (const std::string& name : names) CAIRN_ASSERT(disk_.Remove(name).ok(), "{}", name);
  CAIRN_ASSERT(disk_.SyncDirectory().ok(), "member {}", id_);
  for (const auto& [name, contents] : volume.log) disk_.Put(name, contents);
  log_created_ = !volume.log.empty();
  store_directory_ = volume.store.empty() ? kv::MemoryStoreDirectory()
                                          : kv::MemoryStoreDirectory(*kv::MemoryKv::Load(volume.store));
  files_ = volume.files;
  ClearRecoveryBound();
}

absl::Status SimMember::ForceNewCluster(raft::ClusterId cluster) {
  CAIRN_ASSIGN_OR_RETURN(const auto database,
                         kv::KvDatabase::OpenInMemory(store_directory_, options_.database, genesis_));
  CAIRN_ASSIGN_OR_RETURN(raft::SegmentedLog::Opened opened, OpenLog());
  CAIRN_ASSIGN_OR_RETURN(
      const raft::RestoredState log,
      raft::Reconcile(std::move(opened.contents), database->state_machine().recovered(), *opened.log));
  files_.cluster = cluster;
  files_.lineage = {};
  return kv::MakeSoleMember(id_, {}, log, *database);
}

void SimMember::EndProcess() {
  bound_ = process_->recovery_bound();
  process_.reset();
}

void SimMember::Crash(CrashKind loss) {
  CAIRN_ASSERT(up(), "member {} is down", id_);
  env_.trace.Add(env_.clock.now(), TraceEvent::kStop, id_.value());
  if (loss == CrashKind::kProcess) {
    EndProcess();
    return disk_.KillProcess();
  }
  Rng& rng = env_.rng;
  // The plug is pulled while the disk is at work, somewhere in the middle of it.
  if (process_->has_pending_writes() && rng.Chance(1, 2)) {
    disk_.CrashAt(disk_.operations_begun() + rng.Below(4));
    process_->WritePending();
  }
  EndProcess();
  LosePower();
}

void SimMember::LoseStore() {
  store_directory_ = kv::MemoryStoreDirectory();
  store_lost_ = true;
}

kv::repair::RepairedFiles SimMember::RepairTarget() {
  kv::repair::RepairedFiles target{.store_directory = store_directory_,
                                   .store_options = options_.database.store,
                                   .log = disk_,
                                   .open_store = nullptr};
  if (!store_lost_)
    target.open_store = [this] {
      return kv::KvDatabase::OpenInMemory(store_directory_, options_.database, genesis_);
    };
  return target;
}

void SimMember::LosePower() {
  Rng& rng = env_.rng;
  raft::Survival survival;
  survival.writes = static_cast<raft::Survival::Writes>(rng.Below(4));
  survival.names = static_cast<raft::Survival::Names>(rng.Below(3));
  survival.prefix_bytes = rng.Below(4096);
  survival.seed = rng.Next();
  disk_.LosePower(survival);
  bound_.after_kill = bound_.after_power_loss;
}

void SimMember::SetDrift(std::int64_t ppm) {
  const SimClock::Micros now = env_.clock.now();
  const auto shown = static_cast<std::int64_t>(conditions_.LocalTime(now));
  conditions_.drift_ppm = ppm;
  conditions_.drift_since = now;
  conditions_.clock_offset += shown - static_cast<std::int64_t>(conditions_.LocalTime(now));
}

void SimMember::Repair() {
  Pause(0);
  StallDisk(0);
  StallApplier(0);
  SetDiskDelay(options_.disk_max);
  SlowDown(0, 0);
  SetDrift(0);
  disk_.Repair();
}

SimProcess& SimMember::process() const {
  CAIRN_ASSERT(up(), "member {} is down", id_);
  return *process_;
}

}  // namespace cairn::sim
