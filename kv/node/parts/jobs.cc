#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>

#include <algorithm>
#include <functional>
#include <utility>

#include "kv/integrity/quarantine.h"
#include "kv/integrity/state_comparison.h"
#include "kv/lease/expiry.h"
#include "kv/membership/publisher.h"
#include "kv/model/errors.h"
#include "kv/node/node_options.h"
#include "kv/node/parts/parts.h"
#include "kv/space/auto_compaction.h"
#include "kv/space/backend_quota.h"
#include "kv/space/disk_monitor.h"
#include "kv/store/stamps/resolve_time.h"
#include "kv/telemetry/log/log.h"
#include "raft/base/status.h"

namespace cairn::kv::node {
namespace {

// When this member began to serve its cluster, as the modification time of its identity. A restore may have
// written that file long before, so the founding renews it. Errors give the present, which costs no history.
WallTime StartOfMembership(const PartContext& member) {
  const std::string path = member.storage.directory().path() + "/identity";
  if (member.FoundsCluster() && ::utimensat(AT_FDCWD, path.c_str(), nullptr, 0) != 0) return WallTimeNow();
  struct stat identity = {};
  return ::stat(path.c_str(), &identity) == 0 ? WallTime{identity.st_mtime * 1000} : WallTimeNow();
}

// A new member keeps all history for a whole period, since its cluster may just have been restored. A wall
// clock that is ahead would cost history, so this takes the earlier of the clock now, and the clock at the
// start plus the time since.
CompactionSchedule::FindByAge FindByStamps(const PartContext& member) {
  const WallTime joined = StartOfMembership(member);
  if (member.FoundsCluster()) return nullptr;
  return [&reader = member.database().reader(), joined, wall_start = WallTimeNow(),
          start = std::chrono::steady_clock::now()](std::chrono::milliseconds age) {
    const std::int64_t elapsed = (std::chrono::steady_clock::now() - start) / std::chrono::milliseconds(1);
    const WallTime now = std::min(RevisionClock::Estimate(), WallTime{wall_start.value() + elapsed});
    if (now.value() - joined.value() < age.count()) return Revision{0};
    return LastRevisionOlderThan(reader, age, now).value_or(Revision{0});
  };
}

class Jobs final : public Part {
 public:
  Jobs(const PartContext& member, NodeAuth& auth, MemberChanges& member_changes,
       std::chrono::steady_clock::time_point now)
      : member_(member),
        auth_(auth),
        member_changes_(member_changes),
        auto_compaction_(
            as_root_, [this] { return database_.reader().current_revision(); }, settings_.retention, now,
            [this] { return KeepsEtcdHistory(); }, FindByStamps(member)) {}

  absl::Status Step(const Tick& tick) override {
    using enum api::BackgroundJob;
    member_.jobs.Enter("the comparison of digests");
    if (api::Runs(kStateComparison, member_.phase())) state_comparison_.Step(tick.now);
    // The other jobs propose entries based on local state, so a corrupt member skips them.
    if (!quarantine_.CheckIntact()) return absl::OkStatus();
    if (Begins(kPublication, "the publication of its name"))
      CAIRN_RETURN_IF_ERROR(Annotate(publisher_.Step(tick.now), "the cluster rejects this member"));
    if (Begins(kPermissionCleanup, "the cleanup of permissions"))
      auth_.RevokeEmptyKeyPermissions(database_, as_root_);
    if (Begins(kLeaseClock, "lease expiry")) lease_expiry_.Step(tick.now);
    if (Begins(kPromotion, "the promotion of learners")) member_changes_.PromoteJoiningMembers();
    if (Begins(kAutoCompaction, "auto-compaction")) auto_compaction_.Step(tick.now);
    if (Begins(kSpaceChecks, "the check of disk space")) {
      quota_.Step();
      CheckDiskSpace();
      room_ = {.bytes = RoomBytes(), .disk_is_low = disk_is_low_, .kept = KeptByApplier()};
    }
    database_.ReclaimSpace(room_);
    return absl::OkStatus();
  }

  void Extend(ApiDependencies& api) override {
    api.backend_quota = &quota_;
    api.space_account = &storage_.space_account();
    api.cluster.confirm_start = std::bind_front(&Jobs::ConfirmStart, this);
  }
  [[nodiscard]] bool IsReady() const override {
    return publisher_.done() || storage_.corruption_state().is_corrupt();
  }
  void Stop(Stage stage, bool /*graceful*/) override {
    if (stage == Stage::kReplicaStopped) quarantine_.PersistFinding();  // Damage may have caused the stop.
  }

 private:
  void ConfirmStart(raft::ReadDone done) {
    // A corrupt member publishes nothing, and has its own rules for what it serves.
    if (storage_.corruption_state().is_corrupt()) return done(absl::OkStatus());
    // A barrier without a leader would count as a failed read in the metrics.
    if (!member_.replica.has_leader()) return done(errors::NoLeader());
    member_.replica.ReadBarrier([this, done = std::move(done)](absl::Status status) mutable {
      if (status.ok() && !publisher_.Recheck()) status = absl::UnavailableError("not yet published");
      done(std::move(status));
    });
  }

  bool Begins(api::BackgroundJob job, const char* name) {
    member_.jobs.Enter(name);
    return member_.Runs(job);
  }

  // The store tells, because a member that joined later has none of etcd's files. A leader has the cluster's
  // store, so one successful read is enough.
  bool KeepsEtcdHistory() {
    if (!settings_.retention_is_default) return false;
    if (!was_converted_.ok()) was_converted_ = database_.WasConvertedFromEtcd();
    return was_converted_.value_or(true);
  }

  void CheckDiskSpace() {
    const bool low = storage_.MeasureSpace(room_.kept);
    disk_reporter_.Step(storage_.space_account());
    if (low == std::exchange(disk_is_low_, low)) return;
    const std::string free = fmt::to_string(storage_.disk_monitor().free_bytes());
    if (low) {
      LogWarning(
          "the disk is low on space: free some; puts are rejected unless a majority of voters has free space",
          {{"free_bytes", free}});
    } else {
      LogInfo("the disk has free space again", {{"free_bytes", free}});
    }
  }

  // No client waits for an expiry, so it is proposed at once and the claim is reported afterwards. The
  // applier finds any damage that the price has met.
  LeaseExpiryOptions::SpaceClaim ClaimSpaceToExpire(LeaseId id) {
    SpaceAccount& account = storage_.space_account();
    const std::uint64_t budget = account.deletion_budget();
    if (budget == SpaceAccount::kUnlimited) return nullptr;
    const std::uint64_t price = database_.reader().PriceDeletion(id, {.max_bytes = budget}).value_or(0);
    auto claim = std::make_shared<SpaceAccount::Claim>();
    // A price above the budget is incomplete, even if the budget has risen since.
    if (price <= budget && account.TryClaimDeletions(price, SpaceAccount::Report::kIfNeeded, *claim))
      return claim;
    if (price > budget) {
      expiry_warning_.Log(
          fmt::format("`cairnctl lease revoke -- {:x}` says how to delete them in parts", id.value()));
    }
    return std::nullopt;
  }

  [[nodiscard]] Room::Kept KeptByApplier() const {
    const std::shared_ptr<const Alarms> alarms = database_.alarms();
    return storage_.space_account().KeptByApplier(
        std::ranges::binary_search(alarms->low_on_disk, member_.self()),
        alarms->DisksAreLow(database_.members()->config));
  }

  // What the disk and the quota would leave free without any dead bytes.
  [[nodiscard]] std::uint64_t RoomBytes() const {
    const auto left = [](std::uint64_t all, std::uint64_t used) { return all - std::min(all, used); };
    const Reader::Sizes sizes = database_.reader().sizes();
    const DiskMonitor& disk = storage_.disk_monitor();
    const std::uint64_t on_disk =
        left(disk.free_bytes() + sizes.allocated, sizes.in_use + disk.sufficient_bytes());
    if (settings_.quota_bytes <= 0) return on_disk;
    return std::min(on_disk, left(static_cast<std::uint64_t>(settings_.quota_bytes), sizes.in_use));
  }

  // Dead bytes must not raise the alarm, also before they are counted. After a start or a snapshot, any part
  // of the store may be dead, so only its growth is added to the last known size. A compaction is taken to
  // have freed a quarter. The quota serializes the calls.
  std::uint64_t SizeForQuota() {
    const Reader::Sizes sizes = database_.reader().sizes();
    if (!sizes.counting) {
      uncounted_from_ = UINT64_MAX;
      return counted_size_ = sizes.in_use;
    }
    uncounted_from_ = std::min(uncounted_from_, sizes.in_use);
    return std::min(sizes.in_use, counted_size_ + sizes.in_use - uncounted_from_) / 4 * 3;
  }

  [[nodiscard]] MemberInfo OwnInfo() const {
    MemberInfo self;
    self.id = member_.self();
    self.name = settings_.name;
    self.client_urls = settings_.advertise_client_urls;
    self.peer_urls = settings_.advertise_peer_urls;
    self.incarnation = storage_.identity().incarnation;
    return self;
  }

  const PartContext& member_;
  const Settings& settings_ = member_.settings;
  NodeStorage& storage_ = member_.storage;
  KvDatabase& database_ = member_.database();
  NodeAuth& auth_;
  MemberChanges& member_changes_;
  RootGroup as_root_{member_.replica, database_};
  const std::function<std::shared_ptr<const Alarms>()> alarms_ = [this] { return database_.alarms(); };

  StateComparison state_comparison_{
      as_root_,
      storage_.divergence_detector(),
      storage_.corruption_state(),
      {.digest = [this] { return database_.digest(); },
       .alarms = alarms_,
       .is_unconfirmed_copy = [this] { return database_.is_unconfirmed_copy(); }},
      {.self = member_.self()}};
  Quarantine quarantine_{
      storage_.corruption_state(),
      {.directory = storage_.directory().path(),
       .is_only_voter = [this] { return database_.members()->IsOnlyVoter(member_.self()); },
       .can_self_repair = [this] { return member_.CanSelfRepair(); }}};
  Publisher publisher_{member_.replica, [this] { return database_.members(); }, OwnInfo()};
  LimitedWarning expiry_warning_{
      "a lease cannot expire, because the disks lack the space to delete its keys"};
  LeaseExpiry lease_expiry_{member_.replica,
                            [this] { return database_.leases(); },
                            {.election_timeout = settings_.election_timeout,
                             .wall_clock = RevisionClock::Read,
                             .has_idle_time = [this] { return member_.replica.allows_idle_time(); },
                             .claim_space = std::bind_front(&Jobs::ClaimSpaceToExpire, this)}};
  absl::StatusOr<bool> was_converted_;  // An error until it is read.
  AutoCompaction auto_compaction_;
  BackendQuota quota_{as_root_,
                      {.bytes = static_cast<std::uint64_t>(settings_.quota_bytes), .self = member_.self()},
                      [this] { return SizeForQuota(); },
                      alarms_};
  DiskReporter disk_reporter_{member_.replica, member_.self(), alarms_};
  bool disk_is_low_ = false;  // As last logged.
  Room room_;
  std::uint64_t counted_size_ = 0;
  std::uint64_t uncounted_from_ = UINT64_MAX;
};

}  // namespace

std::unique_ptr<Part> MakeJobs(const PartContext& member, NodeAuth& auth, MemberChanges& member_changes,
                               std::chrono::steady_clock::time_point now) {
  return std::make_unique<Jobs>(member, auth, member_changes, now);
}

}  // namespace cairn::kv::node
