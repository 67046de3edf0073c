#include "kv/space/disk_monitor.h"

#include <sys/statvfs.h>

#include <algorithm>
#include <cerrno>
#include <utility>

#include "cairn/command.pb.h"
#include "kv/model/command.h"
#include "raft/base/files.h"
#include "raft/log/full_disk.h"

namespace cairn::kv {
namespace {

constexpr std::uint64_t kLowBytesMax = std::uint64_t{256} << 20;
constexpr std::uint64_t kReserveBytesMax = std::uint64_t{64} << 20;
constexpr std::uint64_t kFloorBytesMax = std::uint64_t{16} << 20;

}  // namespace

absl::StatusOr<DiskSpace> DiskSpaceAt(const std::string& path) {
  struct statvfs space{};
  if (::statvfs(path.c_str(), &space) != 0) return absl::ErrnoToStatus(errno, path);
  if (space.f_blocks == 0) return DiskSpace{.free = files::kUnknownFreeBytes, .size = 0};
  return DiskSpace{.free = std::uint64_t{space.f_bavail} * space.f_frsize,
                   .size = std::uint64_t{space.f_blocks} * space.f_frsize};
}

DiskMonitor::DiskMonitor(DiskMonitorOptions options, Measure measure)
    : measure_(std::move(measure)),
      data_{.path = std::move(options.data_directory)},
      log_{.path = std::move(options.log_directory)} {
  for (Disk* disk : {&log_, &data_}) {
    const absl::StatusOr<DiskSpace> space = measure_(disk->path);
    if (space.ok()) reserve_bytes_ = std::min(space->size / 8, kReserveBytesMax);  // data_ is last and wins.
    disk->low_bytes = options.low_bytes.value_or(space.ok() ? std::min(space->size / 10, kLowBytesMax) : 0);
  }
  reserve_bytes_ = options.reserve_bytes.value_or(data_.low_bytes == 0 ? 0 : reserve_bytes_);
  floor_ = std::min((data_.low_bytes + reserve_bytes_) / 8, kFloorBytesMax);
  reserve_.emplace(data_.path, reserve_bytes_);
  reserve_->SetFloor(floor_);
}

bool DiskMonitor::Step() {
  // If a disk cannot be measured, keep the last result. The log and the store report I/O errors.
  const absl::StatusOr<DiskSpace> data = measure_(data_.path);
  const absl::StatusOr<DiskSpace> log = measure_(log_.path);
  if (!data.ok() || !log.ok()) return data_.low || log_.low;
  data_.free = data->free + reserve_->bytes();
  log_.free = log->free;
  // Free space as if the reserve were whole, so that its use does not admit more puts.
  const std::uint64_t available = data_.free - std::min(data_.free, reserve_bytes_);
  data_available_ = available;
  UpdateLow(data_, available);
  UpdateLow(log_, log->free);
  free_.store(std::min(available, log->free));
  // A write that waits for space makes the disk low, because the measurement shows neither file system quotas
  // nor a lack of inodes.
  if (!files::WaitingCall().empty()) return data_.low = true;
  // The reserve grows to at most half of the free space, or writes would shrink it again at once.
  if (!reserve_->GrowTo(std::min(reserve_bytes_, data_.free / 2))) reserve_bytes_ = 0;
  return data_.low || log_.low;
}

// Decides how many bytes further entries may take on this member's disks. Three things come off the data
// disk's free space, which includes the reserve: the floor for the log and flushes, what applied entries have
// yet to write, and one table. A deletion frees space only when RocksDB rewrites tables, so it must leave the
// space for one. That table counts for at most a quarter of what is free when puts stop.
//
// Another program may have left less than that. The store may then still grow by a quarter of the floor, so
// that locks are released, leases expire, and keys can be deleted in small parts. With the defaults on a
// large disk, the floor is 16 MiB, the table counts for up to 80 MiB, and this allowance is 4 MiB.
//
// A low log disk sets no limit here. It is reported like a low data disk, and puts are rejected unless a
// majority of voters has free space.
SpaceAccount::Measurement DiskMonitor::Spendable(const StoreNeeds& store) {
  if (sufficient_bytes() == 0) return {.low = data_.low};
  reserve_->SetFloor(floor_ + store.unwritten);
  const auto left = [](std::uint64_t all, std::uint64_t taken) { return all - std::min(all, taken); };
  const std::uint64_t table_bytes = std::min(store.table_bytes, (data_.low_bytes + reserve_bytes_) / 4);
  const std::uint64_t spare = left(data_.free, floor_ + store.unwritten + table_bytes);
  least_store_bytes_ = spare >= floor_ / 4 ? UINT64_MAX : std::min(least_store_bytes_, store.bytes);
  const std::uint64_t allowance =
      std::min(left(floor_ / 4, left(store.bytes, least_store_bytes_)), left(data_.free, floor_ / 2));
  return {.spendable = std::max(spare, allowance),
          .log_bytes = log_.low ? SpaceAccount::kUnlimited : log_.free,
          .low = data_.low || log_.low,
          .store_bytes = store.bytes};
}

void DiskMonitor::UpdateLow(Disk& disk, std::uint64_t available) {
  disk.low = available < (disk.low ? disk.low_bytes + disk.low_bytes / 4 : disk.low_bytes);
}

DiskReporter::DiskReporter(raft::Group& group, raft::NodeId self,
                           std::function<std::shared_ptr<const Alarms>()> alarms)
    : group_(group), self_(self), alarms_(std::move(alarms)) {}

void DiskReporter::Step(const SpaceAccount& account) {
  const bool reported = std::ranges::binary_search(alarms_()->low_on_disk, self_);
  const std::optional<DiskReport> due = account.DueReport(reported);
  if (!due || in_flight_->exchange(true)) return;
  v1::ReportDisk report;
  report.set_member_id(self_.value());
  report.set_low(due->low);
  report.set_spendable_plus_one(std::min(due->spendable, UINT64_MAX - 1) + 1);
  report.set_claimed(due->claimed);
  report.set_store_bytes(due->store_bytes);
  // Errors are ignored: the next Step() retries.
  group_.Propose(
      EncodeCommand(CommandKind::kReportDisk, report.SerializeAsString()),
      [in_flight = in_flight_](const absl::StatusOr<std::unique_ptr<raft::ApplyResult>>& /*result*/) {
        in_flight->store(false);
      });
}

}  // namespace cairn::kv
