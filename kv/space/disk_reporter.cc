#include "kv/space/disk_reporter.h"

#include <algorithm>
#include <utility>

#include "cairn/command.pb.h"
#include "kv/model/command.h"

namespace cairn::kv {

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
