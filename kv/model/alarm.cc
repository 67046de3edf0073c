#include "kv/model/alarm.h"

#include <fmt/format.h>

#include <algorithm>

namespace cairn::kv {

std::string_view NameOf(AlarmType type) {
  switch (type) {
    case AlarmType::kNone:
      return "NONE";
    case AlarmType::kNoSpace:
      return "NOSPACE";
    case AlarmType::kCorrupt:
      return "CORRUPT";
  }
  return "UNKNOWN";
}

std::string TextOf(const Alarm& alarm) {
  // Protobuf's text format omits zero fields.
  const std::string member = alarm.member == 0 ? "" : fmt::format("memberID:{} ", alarm.member);
  return fmt::format("{}alarm:{} ", member, NameOf(alarm.type));
}

std::vector<Alarm> Alarms::Reported() const {
  std::vector<Alarm> reported = raised;
  for (const raft::NodeId id : quarantined) {
    const Alarm corrupt{.member = id.value(), .type = AlarmType::kCorrupt};
    if (!std::ranges::contains(raised, corrupt)) reported.push_back(corrupt);
  }
  return reported;
}

bool Alarms::Has(AlarmType type) const {
  return std::any_of(raised.begin(), raised.end(), [type](const Alarm& alarm) { return alarm.type == type; });
}

bool Alarms::DisksAreLow(const raft::MemberConfig& config) const {
  if (low_on_disk.empty()) return false;
  const auto low = [this](raft::NodeId id) { return std::ranges::binary_search(low_on_disk, id); };
  const auto no_majority_has_space = [&low](const std::vector<raft::NodeId>& voters) {
    return !voters.empty() &&
           2 * static_cast<std::size_t>(std::ranges::count_if(voters, low)) >= voters.size();
  };
  return no_majority_has_space(config.voters) || no_majority_has_space(config.outgoing);
}

}  // namespace cairn::kv
