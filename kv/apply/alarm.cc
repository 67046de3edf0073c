#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "cairn/command.pb.h"
#include "etcd/rpc.pb.h"
#include "kv/apply/request.h"
#include "kv/model/errors.h"
#include "raft/base/types.h"
#include "raft/core/member_config.h"

namespace cairn::kv {
namespace {

// Adds `member` to the sorted `list` or removes it. Also drops former members, which can no longer withdraw
// their reports.
void SetListed(std::vector<raft::NodeId>& list, const raft::MemberConfig& config, raft::NodeId member,
               bool listed) {
  std::erase_if(list, [&](raft::NodeId id) { return id == member || !config.Contains(id); });
  if (listed && config.Contains(member)) list.insert(std::ranges::upper_bound(list, member), member);
}

constexpr std::uint32_t kAlarms = 2;  // Field number in AlarmResponse.

// Clients may raise alarms for arbitrary member IDs, and all are kept in memory. The limit leaves space for
// the alarms of removed members.
constexpr std::size_t kMaxAlarms = 1024;

void Append(MessageWriter& out, const Alarm& alarm) {
  etcdserverpb::AlarmMember member;
  member.set_memberid(alarm.member);
  member.set_alarm(static_cast<etcdserverpb::AlarmType>(alarm.type));
  out.Message(kAlarms, member.SerializeAsString());
}

}  // namespace

bool IsOutOfSpace(const Writer& writer) {
  return writer.alarms().Has(AlarmType::kNoSpace) || writer.alarms().DisksAreLow(writer.members().config);
}

// Listing alarms is a linearizable read and is never proposed. An unknown action changes nothing.
absl::StatusOr<std::unique_ptr<KvResult>> ApplyAlarm(ApplyContext& context, std::string_view body) {
  etcdserverpb::AlarmRequest request;
  if (!request.ParseFromArray(body.data(), static_cast<int>(body.size()))) {
    return RejectedResult(context, absl::InvalidArgumentError("the body of the alarm cannot be decoded"));
  }
  const Alarm alarm{.member = request.memberid(), .type = static_cast<AlarmType>(request.alarm())};
  Alarms alarms = context.writer.alarms();
  const auto it = std::ranges::lower_bound(alarms.raised, alarm);
  const bool is_raised = it != alarms.raised.end() && *it == alarm;
  MessageWriter out(context.pin_bytes);
  if (request.action() == etcdserverpb::AlarmRequest::ACTIVATE && alarm.type != AlarmType::kNone) {
    if (!is_raised) {
      if (alarms.raised.size() >= kMaxAlarms) {
        return RejectedResult(context, absl::ResourceExhaustedError("too many alarms are on: disarm some"));
      }
      alarms.raised.insert(it, alarm);
      context.writer.SetAlarms(std::move(alarms));
    }
    Append(out, alarm);
  } else if (request.action() == etcdserverpb::AlarmRequest::DEACTIVATE && is_raised) {
    alarms.raised.erase(it);
    context.writer.SetAlarms(std::move(alarms));
    Append(out, alarm);
  }
  return FinishResult(context, std::move(out));
}

absl::StatusOr<std::unique_ptr<KvResult>> ApplyReportDisk(ApplyContext& context, std::string_view body) {
  v1::ReportDisk report;
  if (!report.ParseFromArray(body.data(), static_cast<int>(body.size()))) {
    return RejectedResult(context, absl::InvalidArgumentError("the body of the report cannot be decoded"));
  }
  Alarms alarms = context.writer.alarms();
  SetListed(alarms.low_on_disk, context.writer.members().config, raft::NodeId{report.member_id()},
            report.low());
  if (context.on_disk_report && report.spendable_plus_one() > 0) {
    context.on_disk_report({.member = raft::NodeId{report.member_id()},
                            .low = report.low(),
                            .spendable = report.spendable_plus_one() - 1,
                            .claimed = report.claimed(),
                            .store_bytes = report.store_bytes()});
  }
  if (alarms != context.writer.alarms()) context.writer.SetAlarms(std::move(alarms));
  return FinishResult(context, MessageWriter(context.pin_bytes));
}

// Handlers for members' reports on the integrity of their data.

// Changes no replicated state. Each member evaluates the report locally once the batch is visible.
absl::StatusOr<std::unique_ptr<KvResult>> ApplyReportDigest(ApplyContext& context, std::string_view body) {
  v1::ReportDigest report;
  if (!report.ParseFromArray(body.data(), static_cast<int>(body.size()))) {
    return RejectedResult(context, absl::InvalidArgumentError("the body of the report cannot be decoded"));
  }
  if (report.version() == kDigestVersion) {
    context.digest_reports.push_back({.member = raft::NodeId{report.member_id()},
                                      .index = raft::Index{report.index()},
                                      .digest = report.digest(),
                                      .unconfirmed_copy = report.unconfirmed_copy()});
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
