#include <algorithm>
#include <string>
#include <string_view>

#include "cairn/command.pb.h"
#include "kv/store/schema/schema.h"

// The alarms row: an encoded cairn.kv.v1.Alarms.
namespace cairn::kv::schema {

std::string EncodeAlarms(const Alarms& alarms) {
  v1::Alarms row;
  for (const Alarm& alarm : alarms.raised) {
    v1::RaisedAlarm& raised = *row.add_raised();
    raised.set_member_id(alarm.member);
    raised.set_type(static_cast<std::int32_t>(alarm.type));
  }
  for (const raft::NodeId id : alarms.low_on_disk) row.add_low_on_disk(id.value());
  for (const raft::NodeId id : alarms.quarantined) row.add_unfit(id.value());
  return row.SerializeAsString();
}

absl::StatusOr<Alarms> DecodeAlarms(std::string_view value) {
  v1::Alarms row;
  if (!row.ParseFromArray(value.data(), static_cast<int>(value.size()))) {
    return absl::DataLossError("store: the alarms cannot be decoded");
  }
  Alarms alarms;
  for (const v1::RaisedAlarm& raised : row.raised()) {
    alarms.raised.push_back({.member = raised.member_id(), .type = static_cast<AlarmType>(raised.type())});
  }
  std::ranges::sort(alarms.raised);
  for (const std::uint64_t id : row.low_on_disk()) alarms.low_on_disk.emplace_back(id);
  std::ranges::sort(alarms.low_on_disk);
  for (const std::uint64_t id : row.unfit()) alarms.quarantined.emplace_back(id);
  std::ranges::sort(alarms.quarantined);
  return alarms;
}

}  // namespace cairn::kv::schema
