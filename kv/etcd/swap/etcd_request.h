#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <string_view>

namespace cairn::kv::etcd::swap {

// etcd's InternalRaftRequest. Points into the entry.
struct EtcdRequest {
  // The field numbers of the requests that change what cairn keeps.
  enum class Kind : std::uint16_t {
    kNoEffect = 0,
    kV2 = 2,
    kPut = 4,
    kDeleteRange = 5,
    kTxn = 6,
    kCompact = 7,
    kLeaseGrant = 8,
    kLeaseRevoke = 9,
    kAlarm = 10,
    kLeaseCheckpoint = 11,
    kAuthEnable = 1000,
    kAuthDisable = 1011,
    kUserAdd = 1100,
    kUserDelete = 1101,
    kUserChangePassword = 1103,
    kUserGrantRole = 1104,
    kUserRevokeRole = 1105,
    kRoleAdd = 1200,
    kRoleDelete = 1201,
    kRoleGrantPermission = 1203,
    kRoleRevokePermission = 1204,
    kMemberAttributes = 1301,
  };

  static absl::StatusOr<EtcdRequest> Decode(std::string_view entry);

  Kind kind = Kind::kNoEffect;  // Unnamed for a request of a later etcd.
  std::string_view body = {};
  std::string_view user = {};
  std::uint64_t auth_revision = 0;
};

}  // namespace cairn::kv::etcd::swap
