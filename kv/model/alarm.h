#pragma once

#include <compare>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "raft/base/types.h"
#include "raft/core/member_config.h"

namespace cairn::kv {

// Values match etcdserverpb.AlarmType. An unknown type is stored but has no effect, so that members of
// different versions agree on the raised alarms.
enum class AlarmType : std::int32_t {
  kNone = 0,     // Never raised.
  kNoSpace = 1,  // Rejects puts and lease grants.
  kCorrupt = 2,  // Rejects changes to keys and leases.
};

// etcd's name for the type, such as "NOSPACE".
std::string_view NameOf(AlarmType type);

// An alarm is raised for one member but affects the whole cluster.
struct Alarm {
  std::uint64_t member = 0;  // Not validated: etcd clients may raise and disarm alarms for any ID.
  AlarmType type = AlarmType::kNone;

  friend auto operator<=>(const Alarm&, const Alarm&) = default;
};

// The alarm's text in etcd's StatusResponse.errors, including the trailing space.
std::string TextOf(const Alarm& alarm);

// The figures of a ReportDisk entry (kv/space/space_account.h).
struct DiskReport {
  raft::NodeId member;
  bool low = false;
  std::uint64_t spendable = 0;
  std::uint64_t claimed = 0;
  std::uint64_t store_bytes = 0;
};
// Called by the applier, in log order. Must not block.
using DiskReportListener = std::function<void(const DiskReport&)>;

// The replicated alarm state as of one applied entry.
struct Alarms {
  std::vector<Alarm> raised = {};              // Sorted and unique. Alarms stay until they are disarmed.
  std::vector<raft::NodeId> low_on_disk = {};  // Sorted. A member removes itself once it has space.
  // Sorted. Members that found their own data corrupt and stopped serving; the others continue.
  std::vector<raft::NodeId> quarantined = {};

  // The alarms shown to operators: `raised`, plus CORRUPT for each quarantined member.
  [[nodiscard]] std::vector<Alarm> Reported() const;

  [[nodiscard]] bool Has(AlarmType type) const;
  // Whether no majority of voters has free space. Puts are then rejected, because full disks would cost the
  // cluster its quorum (docs/internals/space.md).
  [[nodiscard]] bool DisksAreLow(const raft::MemberConfig& config) const;

  friend bool operator==(const Alarms&, const Alarms&) = default;
};

}  // namespace cairn::kv
