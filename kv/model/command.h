#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <string>
#include <string_view>

#include "raft/base/payload.h"

namespace cairn::kv {

// What is replicated. Numbers are on disk and on the wire: never reuse one.
enum class CommandKind : std::uint8_t {
  kPut = 1,            // etcdserverpb.PutRequest
  kDeleteRange = 2,    // etcdserverpb.DeleteRangeRequest
  kTxn = 3,            // etcdserverpb.TxnRequest
  kCompact = 4,        // etcdserverpb.CompactionRequest
  kPublishMember = 5,  // cairn.kv.v1.PublishMember: name, client URLs, incarnation
  kUpdateMember = 6,   // etcdserverpb.MemberUpdateRequest: peer URLs
  kLeaseGrant =
      16,  // etcdserverpb.LeaseGrantRequest; the id is chosen and the time to live raised to the least
  kLeaseRevoke = 17,  // etcdserverpb.LeaseRevokeRequest
  kLeaseRenew = 18,   // cairn.kv.v1.RenewLeases
  kLeaseExpire = 19,  // cairn.kv.v1.ExpireLeases
  kAsUser = 32,  // Another command, with the user who sent it (user_command.h). From cluster version 2 on.
  kAuthChange = 33,           // cairn.kv.v1.AuthChange. From cluster version 2 on.
  kLogin = 34,                // cairn.kv.v1.Login. From cluster version 2 on.
  kSessionOpen = 64,          // cairn.kv.v1.OpenSession
  kSessionClose = 65,         // cairn.kv.v1.CloseSession
  kSessionRenew = 66,         // cairn.kv.v1.RenewSession
  kInSession = 67,            // Another command, at its place in a session (session_command.h)
  kAlarm = 80,                // etcdserverpb.AlarmRequest
  kReportDisk = 81,           // cairn.kv.v1.ReportDisk
  kReportDigest = 82,         // cairn.kv.v1.ReportDigest
  kReportFitness = 83,        // cairn.kv.v1.ReportFitness
  kRaiseClusterVersion = 84,  // cairn.kv.v1.RaiseClusterVersion
  // Reserved: 20-31 leases, 35-63 auth, 68-79 sessions, 85-95 cluster version.
};

// One replicated command: kind, version of the kind's encoding, and the request message as the client encoded
// it, so that a request is parsed and checked but never encoded again.
struct Command {
  CommandKind kind;
  std::uint8_t version = 1;
  std::string_view body;
};

// Two bytes of header, then the body. The one copy a payload makes on its way in.
Payload EncodeCommand(CommandKind kind, std::string_view body);

// The header alone, for those who put more before the request.
void AppendCommandHeader(std::string& out, CommandKind kind);

// InvalidArgument for a header that is too short. An unknown kind or version is returned as it is: the
// applier decides.
absl::StatusOr<Command> DecodeCommand(std::string_view payload);

}  // namespace cairn::kv
