#include "kv/space/disk_monitor.h"

#include <fcntl.h>
#include <sys/statvfs.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <system_error>
#include <utility>

#include "cairn/command.pb.h"
#include "kv/model/command.h"
#include "raft/base/unique_fd.h"

namespace cairn::kv {
namespace {

constexpr std::uint64_t kLowBytesMax = std::uint64_t{256} << 20;
constexpr std::uint64_t kAmpleBytes = std::uint64_t{2} << 30;
constexpr std::uint64_t kReserveBytesMax = std::uint64_t{64} << 20;

// Creates a file with allocated blocks. Returns false if the file system lacks the support or the space.
bool AllocateFile(const std::string& path, std::uint64_t bytes) {
  const UniqueFd fd(::open(path.c_str(), O_CREAT | O_WRONLY | O_CLOEXEC, 0600));
  return fd.valid() && ::fallocate(fd.get(), 0, 0, static_cast<off_t>(bytes)) == 0;
}

void RemoveFile(const std::string& path) {
  std::error_code ignored;  // A later call retries.
  std::filesystem::remove(path, ignored);
}

}  // namespace

absl::StatusOr<DiskSpace> DiskSpaceAt(const std::string& path) {
  struct statvfs space{};
  if (::statvfs(path.c_str(), &space) != 0) return absl::ErrnoToStatus(errno, path);
  return DiskSpace{.free = std::uint64_t{space.f_bavail} * space.f_frsize,
                   .size = std::uint64_t{space.f_blocks} * space.f_frsize};
}

DiskMonitor::DiskMonitor(DiskMonitorOptions options, Measure measure)
    : measure_(std::move(measure)),
      data_{.path = std::move(options.data_directory)},
      log_{.path = std::move(options.log_directory)} {
  for (Disk* disk : {&log_, &data_}) {
    const absl::StatusOr<DiskSpace> space = measure_(disk->path);
    if (space.ok()) reserve_ = std::min(space->size / 8, kReserveBytesMax);  // data_ is last and wins.
    disk->low_bytes = options.low_bytes.value_or(space.ok() ? std::min(space->size / 10, kLowBytesMax) : 0);
  }
  reserve_ = options.reserve_bytes.value_or(data_.low_bytes == 0 ? 0 : reserve_);
  RemoveFile(ReservePath());  // The previous run's file may have a different size.
}

bool DiskMonitor::Step() {
  burst_bytes_ -= burst_bytes_ / 2;  // The other half stands for puts that are still in flight.
  // If a disk cannot be measured, keep the last result. The log and the store report I/O errors.
  const absl::StatusOr<DiskSpace> data = measure_(data_.path);
  const absl::StatusOr<DiskSpace> log = measure_(log_.path);
  if (!data.ok() || !log.ok()) return data_.low || log_.low;
  // Free space as if the reserve were allocated, so that releasing it does not admit more puts.
  const std::uint64_t available = data->free + held_ - std::min(data->free + held_, reserve_);
  UpdateLow(data_, available);
  UpdateLow(log_, log->free);
  free_.store(std::min(available, log->free));
  UpdateReserve(data->free);
  UpdateBurstLimit();
  return data_.low || log_.low;
}

// A put takes space in the log and in the store, so a burst may have half of the free space. With ample space
// there is no limit, which saves the pollers a shared counter.
void DiskMonitor::UpdateBurstLimit() {
  const bool unlimited = sufficient_bytes() == 0 || free_ > kAmpleBytes;
  burst_limit_ = unlimited ? 0 : std::max<std::uint64_t>(free_ / 2, 1 << 20);
}

bool DiskMonitor::TryReserve(std::uint64_t bytes) {
  const std::uint64_t limit = burst_limit_;
  if (limit == 0) return true;
  if (burst_bytes_ >= limit) return false;
  burst_bytes_ += bytes;
  return true;
}

void DiskMonitor::UpdateLow(Disk& disk, std::uint64_t available) {
  disk.low = available < (disk.low ? disk.low_bytes + disk.low_bytes / 4 : disk.low_bytes);
}

void DiskMonitor::UpdateReserve(std::uint64_t free) {
  const bool settled = free >= std::exchange(last_free_, free);
  if (held_ == 0) {
    if (data_.low || reserve_ == 0 || free < 2 * reserve_) return;
    if (!AllocateFile(ReservePath(), reserve_)) {
      RemoveFile(ReservePath());
      reserve_ = 0;  // Assume that the file system has no fallocate().
      return;
    }
    held_ = reserve_;
    return;
  }
  // Wait until free space stops falling: a process that is still filling the disk would consume the reserve.
  // But if this member's own puts fill it, they need the reserve before the next step.
  const bool own_burst = burst_bytes_ > reserve_ / 32;
  if (own_burst ? free >= reserve_ : (free >= reserve_ / 2 || !settled)) return;
  RemoveFile(ReservePath());
  held_ = 0;
}

DiskReporter::DiskReporter(raft::Group& group, raft::NodeId self,
                           std::function<std::shared_ptr<const Alarms>()> alarms)
    : group_(group), self_(self), alarms_(std::move(alarms)) {}

void DiskReporter::Step(bool low) {
  const bool reported = std::ranges::binary_search(alarms_()->low_on_disk, self_);
  if (low == reported || in_flight_->exchange(true)) return;
  v1::ReportDisk report;
  report.set_member_id(self_.value());
  report.set_low(low);
  // Errors are ignored: the next Step() retries.
  group_.Propose(
      EncodeCommand(CommandKind::kReportDisk, report.SerializeAsString()),
      [in_flight = in_flight_](const absl::StatusOr<std::unique_ptr<raft::ApplyResult>>& /*result*/) {
        in_flight->store(false);
      });
}

}  // namespace cairn::kv
