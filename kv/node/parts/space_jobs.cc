#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>

#include <algorithm>
#include <functional>
#include <utility>

#include "kv/node/node_options.h"
#include "kv/node/parts/parts.h"
#include "kv/space/auto_compaction.h"
#include "kv/space/backend_quota.h"
#include "kv/space/store_size.h"
#include "kv/store/stamps/resolve_time.h"
#include "kv/telemetry/log/log.h"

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

class SpaceJobs final : public Part {
 public:
  SpaceJobs(const PartContext& member, std::chrono::steady_clock::time_point now)
      : member_(member),
        auto_compaction_(
            as_root_, [this] { return database_.reader().current_revision(); }, member.settings.retention,
            now, [this] { return need_ = NeedOfSpace(); }, FindByStamps(member)) {}

  absl::Status Step(const Tick& tick) override {
    using enum api::Needs;
    if (storage_.corruption_state().is_corrupt()) return absl::OkStatus();
    if (member_.Begins(kNone, "the check of disk space")) {
      quota_.Step();
      CheckDiskSpace();
      room_ = {.bytes = RoomBytes(database_.reader().sizes(), storage_.disk_monitor(), quota_bytes_),
               .disk_is_low = disk_is_low_,
               .kept = KeptByApplier()};
    }
    if (member_.Begins(kAuthority, "auto-compaction")) {
      const HistoryNeed need_before = need_;  // It is not asked while a proposal is in flight.
      Report(auto_compaction_.Step(tick.now), need_before);
    }
    database_.ReclaimSpace(room_);
    return absl::OkStatus();
  }

  void Extend(ApiDependencies& api) override {
    audit_log_ = api.auth.audit_log;
    api.backend_quota = &quota_;
    api.space_account = &storage_.space_account();
  }

 private:
  void Report(std::optional<Revision> compacted, HistoryNeed need) {
    if (!compacted) return;
    LogInfo("compacted the history", {{"revision", fmt::to_string(*compacted)},
                                      {"reason", need == HistoryNeed::kUrgent ? "a disk is nearly full"
                                                                              : "the retention has passed"}});
    if (audit_log_ == nullptr) return;
    audit_log_->Append({.method = "/etcdserverpb.KV/Compact",
                        .address = "automatic",
                        .request = fmt::format(R"({{"revision":"{}"}})", *compacted)});
  }

  // The store tells whether it came from etcd, because a member that joined later has none of etcd's files. A
  // leader has the cluster's store, so one successful read is enough.
  HistoryNeed NeedOfSpace() {
    if (!member_.settings.retention_is_default) return HistoryNeed::kRetention;
    if (!was_converted_.ok()) was_converted_ = database_.WasConvertedFromEtcd();
    if (was_converted_.value_or(true)) return HistoryNeed::kKeepAll;
    const Reader::Sizes sizes = database_.reader().sizes();
    const DiskMonitor& disk = storage_.disk_monitor();
    const std::shared_ptr<const Alarms> alarms = database_.alarms();
    const HistoryNeed need = NeedOfHistorySpace(
        {.store_bytes = sizes.in_use,
         .free_bytes = std::min(disk.data_free_bytes(), UINT64_MAX / 2) + (sizes.allocated - sizes.in_use),
         .low_bytes = disk.data_low_bytes(),
         .has_quota = quota_bytes_ > 0 || !database_.quotas()->empty(),
         .any_disk_is_low = !alarms->low_on_disk.empty(),
         .followers_reject_puts = !disk_is_low_ && alarms->DisksAreLow(database_.members()->config)});
    // Until the store has counted, the last compaction may already have freed enough.
    return sizes.counting ? std::min(need, HistoryNeed::kRetention) : need;
  }

  void CheckDiskSpace() {
    const bool low = storage_.MeasureSpace();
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

  [[nodiscard]] Room::Kept KeptByApplier() const {
    const std::shared_ptr<const Alarms> alarms = database_.alarms();
    return storage_.space_account().KeptByApplier(
        std::ranges::binary_search(alarms->low_on_disk, member_.self()),
        alarms->DisksAreLow(database_.members()->config));
  }

  const PartContext& member_;
  NodeStorage& storage_ = member_.storage;
  KvDatabase& database_ = member_.database();
  const std::uint64_t quota_bytes_ = static_cast<std::uint64_t>(member_.settings.quota_bytes);
  RootGroup as_root_{member_.replica, database_};
  absl::StatusOr<bool> was_converted_;        // An error until it is read.
  HistoryNeed need_ = HistoryNeed::kKeepAll;  // As last asked.
  AutoCompaction auto_compaction_;
  api::AuditLog* audit_log_ = nullptr;
  SizeForQuota size_;  // The quota serializes its calls.
  BackendQuota quota_{as_root_,
                      {.bytes = quota_bytes_, .self = member_.self()},
                      [this] { return size_.Measure(database_.reader().sizes()); },
                      [this] { return database_.alarms(); }};
  DiskReporter disk_reporter_{member_.replica, member_.self(), [this] { return database_.alarms(); }};
  bool disk_is_low_ = false;  // As last logged.
  Room room_;
};

}  // namespace

std::unique_ptr<Part> MakeSpaceJobs(const PartContext& member, std::chrono::steady_clock::time_point now) {
  return std::make_unique<SpaceJobs>(member, now);
}

}  // namespace cairn::kv::node
