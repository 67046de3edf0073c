#include "tests/sim/sim_member.h"

#include <utility>

#include "raft/base/assert.h"
#include "raft/base/status.h"
#include "raft/replica/reconcile.h"
#include "tests/kv/store/older_format.h"
#include "tests/sim/sim_worker.h"

namespace cairn::sim {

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
  if (std::exchange(upgrades_, false)) {
    CAIRN_ASSIGN_OR_RETURN(const kv::OpenedStore store, store_directory_.OpenCurrent());
    CAIRN_RETURN_IF_ERROR(kv::test::RewriteInFormatTwo(*store.kv));
  }
  CAIRN_ASSIGN_OR_RETURN(
      auto database,
      kv::KvDatabase::OpenInMemory(store_directory_, std::make_unique<SimWorker>(env_.clock, env_.rng),
                                   options_.database, genesis_));
  // RocksDB flushes when it likes, in the middle of a request as well.
  store_directory_.current().FlushAfterWrite(store_directory_.current().writes() + env_.rng.Between(1, 500));
  CAIRN_ASSIGN_OR_RETURN(raft::SegmentedLog::Opened opened,
                         raft::SegmentedLog::Open(disk_, {.segment_bytes = options_.log_segment_bytes,
                                                          .spare_segments = 1,
                                                          .must_exist = log_created_,
                                                          .salt = raft::Salt{starts_},
                                                          .keep_metadata = true}));
  log_created_ = true;
  const raft::SnapshotMeta state = database->state_machine().recovered();
  CAIRN_ASSIGN_OR_RETURN(const raft::RestoredState restored,
                         raft::Reconcile(std::move(opened.contents), state, *opened.log));
  process_ = std::make_shared<SimProcess>(id_, starts_, options_, env_, conditions_, std::move(opened.log),
                                          std::move(database));
  process_->Begin(restored);
  return absl::OkStatus();
}

void SimMember::Crash(CrashKind loss) {
  CAIRN_ASSERT(up(), "member {} is down", id_);
  env_.trace.Add(env_.clock.now(), TraceEvent::kStop, id_.value());
  if (loss == CrashKind::kProcess) {
    process_.reset();
    return disk_.KillProcess();
  }
  Rng& rng = env_.rng;
  // The plug is pulled while the disk is at work, somewhere in the middle of it.
  if (process_->has_pending_writes() && rng.Chance(1, 2)) {
    disk_.CrashAt(disk_.operations_begun() + rng.Below(4));
    process_->WritePending();
  }
  process_.reset();
  LosePower();
}

void SimMember::LoseStore() {
  store_directory_ = kv::MemoryStoreDirectory();
  store_lost_ = true;
}

kv::repair::Target SimMember::RepairTarget() {
  kv::repair::Target target{.store_directory = store_directory_,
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
  SetDrift(0);
  disk_.Repair();
}

SimProcess& SimMember::process() const {
  CAIRN_ASSERT(up(), "member {} is down", id_);
  return *process_;
}

}  // namespace cairn::sim
