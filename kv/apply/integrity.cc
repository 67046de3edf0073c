#include <utility>

#include "cairn/command.pb.h"
#include "kv/apply/member_list.h"
#include "kv/apply/request.h"

// Handlers for members' reports on the integrity of their data.
namespace cairn::kv {

// Changes no replicated state. Each member evaluates the report locally once the batch is visible.
absl::StatusOr<std::unique_ptr<KvResult>> ApplyReportDigest(ApplyContext& context, std::string_view body) {
  v1::ReportDigest report;
  if (!report.ParseFromArray(body.data(), static_cast<int>(body.size()))) {
    return RejectedResult(context, absl::InvalidArgumentError("the body of the report cannot be decoded"));
  }
  if (report.version() == kDigestVersion) {
    context.digest_reports.push_back({.member = raft::NodeId{report.member_id()},
                                      .index = raft::Index{report.index()},
                                      .digest = report.digest()});
  }
  return FinishResult(context, MessageWriter(context.pin_bytes));
}

absl::StatusOr<std::unique_ptr<KvResult>> ApplyReportCorruptionState(ApplyContext& context,
                                                                     std::string_view body) {
  v1::ReportFitness report;
  if (!report.ParseFromArray(body.data(), static_cast<int>(body.size()))) {
    return RejectedResult(context, absl::InvalidArgumentError("the body of the report cannot be decoded"));
  }
  Alarms alarms = context.writer.alarms();
  SetListed(alarms.quarantined, context.writer.members().config, raft::NodeId{report.member_id()},
            report.lost());
  if (alarms != context.writer.alarms()) context.writer.SetAlarms(std::move(alarms));
  return FinishResult(context, MessageWriter(context.pin_bytes));
}

}  // namespace cairn::kv
