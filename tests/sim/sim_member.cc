#include "tests/sim/sim_member.h"

#include <utility>

#include "raft/base/assert.h"
#include "raft/base/status.h"
#include "raft/replica/reconcile.h"
#include "tests/kv/store/older_format.h"
#include "tests/sim/sim_worker.h"

namespace cairn::sim {

SimMember::SimMember(raft::NodeId id, const MemberOptions& options, kv::Members genesis, const World& world)
    : id_(id), options_(options), genesis_(std::move(genesis)), world_(world) {
  conditions_.disk_max = options.disk_max;
  disk_.ForgetOperations();
}

SimMember::~SimMember() = default;

absl::Status SimMember::Start() {
  CAIRN_ASSERT(!up(), "member {} is up", id_);
  ++starts_;
  world_.trace.Note(world_.clock.now(), Happening::kStart, id_.value());
  if (store_lost_) return absl::DataLossError("the store is damaged");
  if (std::exchange(upgrades_, false)) {
    CAIRN_ASSIGN_OR_RETURN(const kv::OpenedStore store, home_.OpenCurrent());
    CAIRN_RETURN_IF_ERROR(kv::test::RewriteInFormatTwo(*store.kv));
  }
  CAIRN_ASSIGN_OR_RETURN(auto database, kv::KvDatabase::OpenInMemory(
                                            home_, std::make_unique<SimWorker>(world_.clock, world_.rng),
                                            options_.database, genesis_));
  // RocksDB flushes when it likes, in the middle of a request as well.
  home_.current().FlushAfterWrite(home_.current().writes() + world_.rng.Between(1, 500));
  CAIRN_ASSIGN_OR_RETURN(raft::SegmentedLog::Opened opened,
                         raft::SegmentedLog::Open(disk_, {.segment_bytes = options_.log_segment_bytes,
                                                          .spare_segments = 1,
                                                          .must_exist = complete_,
                                                          .salt = raft::Salt{starts_},
                                                          .keep_metadata = true}));
  complete_ = true;
  const raft::SnapshotMeta state = database->state_machine().recovered();
  CAIRN_ASSIGN_OR_RETURN(const raft::RestoredState restored,
                         raft::Reconcile(std::move(opened.contents), state, *opened.log));
  process_ = std::make_shared<SimProcess>(id_, starts_, options_, world_, conditions_, std::move(opened.log),
                                          std::move(database));
  process_->Begin(restored);
  return absl::OkStatus();
}

void SimMember::Crash(Loss loss) {
  CAIRN_ASSERT(up(), "member {} is down", id_);
  world_.trace.Note(world_.clock.now(), Happening::kStop, id_.value());
  if (loss == Loss::kProcess) {
    process_.reset();
    return disk_.KillProcess();
  }
  Rng& rng = world_.rng;
  // The plug is pulled while the disk is at work, somewhere in the middle of it.
  if (process_->writes_wait() && rng.Chance(1, 2)) {
    disk_.CrashAt(disk_.operations_begun() + rng.Below(4));
    process_->WriteRest();
  }
  process_.reset();
  LosePower();
}

void SimMember::LoseStore() {
  home_ = kv::MemoryHome();
  store_lost_ = true;
}

kv::repair::Target SimMember::RepairTarget() {
  kv::repair::Target target{
      .home = home_, .store_options = options_.database.store, .log = disk_, .open_store = nullptr};
  if (!store_lost_)
    target.open_store = [this] { return kv::KvDatabase::OpenInMemory(home_, options_.database, genesis_); };
  return target;
}

void SimMember::LosePower() {
  Rng& rng = world_.rng;
  raft::Survival survival;
  survival.writes = static_cast<raft::Survival::Writes>(rng.Below(4));
  survival.names = static_cast<raft::Survival::Names>(rng.Below(3));
  survival.prefix_bytes = rng.Below(4096);
  survival.seed = rng.Next();
  disk_.LosePower(survival);
}

void SimMember::SetDrift(std::int64_t ppm) {
  const SimClock::Micros now = world_.clock.now();
  const auto shown = static_cast<std::int64_t>(conditions_.LocalTime(now));
  conditions_.drift_ppm = ppm;
  conditions_.drift_since = now;
  conditions_.gained += shown - static_cast<std::int64_t>(conditions_.LocalTime(now));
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
