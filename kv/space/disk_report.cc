#include "kv/space/disk_report.h"

#include <algorithm>
#include <utility>

#include "cairn/command.pb.h"
#include "kv/model/command.h"

namespace cairn::kv {

DiskReport::DiskReport(raft::Group& group, raft::NodeId self,
                       std::function<std::shared_ptr<const Alarms>()> alarms)
    : group_(group), self_(self), alarms_(std::move(alarms)) {}

void DiskReport::Step(bool low) {
  const bool believed = std::ranges::binary_search(alarms_()->low_on_disk, self_);
  if (low == believed || on_its_way_->exchange(true)) return;
  v1::ReportDisk report;
  report.set_member_id(self_.value());
  report.set_low(low);
  // Errors are ignored: the next Step() retries.
  group_.Propose(
      EncodeCommand(CommandKind::kReportDisk, report.SerializeAsString()),
      [on_its_way = on_its_way_](const absl::StatusOr<std::unique_ptr<raft::ApplyResult>>& /*result*/) {
        on_its_way->store(false);
      });
}

}  // namespace cairn::kv
