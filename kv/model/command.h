#pragma once

#include <absl/status/statusor.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "kv/model/revision.h"
#include "kv/model/stamp.h"
#include "raft/base/payload.h"

namespace cairn::kv {

// The kinds of replicated commands (docs/formats/commands.md). The values are persisted: never reuse one.
// kv/apply/README.md says how to add one.
enum class CommandKind : std::uint8_t {
  kPut = 1,                     // etcdserverpb.PutRequest
  kDeleteRange = 2,             // etcdserverpb.DeleteRangeRequest
  kTxn = 3,                     // etcdserverpb.TxnRequest
  kCompact = 4,                 // etcdserverpb.CompactionRequest
  kPublishMember = 5,           // cairn.kv.v1.PublishMember: name, client URLs, incarnation
  kUpdateMember = 6,            // etcdserverpb.MemberUpdateRequest: peer URLs
  kDeclareSize = 7,             // cairn.kv.v1.DeclareSize. The first one sets cluster version 4.
  kChangeQuota = 8,             // cairn.kv.v1.ChangeQuota
  kCorrectQuotaUsage = 9,       // cairn.kv.v1.CorrectQuotaUsage
  kLeaseGrant = 16,             // etcdserverpb.LeaseGrantRequest, with the final ID and TTL
  kLeaseRevoke = 17,            // etcdserverpb.LeaseRevokeRequest
  kLeaseRenew = 18,             // cairn.kv.v1.RenewLeases
  kLeaseExpire = 19,            // cairn.kv.v1.ExpireLeases
  kAsUser = 32,                 // Envelope with the user.
  kAuthChange = 33,             // cairn.kv.v1.AuthChange.
  kLogin = 34,                  // cairn.kv.v1.Login.
  kSessionOpen = 64,            // cairn.kv.v1.OpenSession
  kSessionClose = 65,           // cairn.kv.v1.CloseSession
  kSessionRenew = 66,           // cairn.kv.v1.RenewSession
  kInSession = 67,              // Envelope with a session ID and sequence number
  kAlarm = 80,                  // etcdserverpb.AlarmRequest
  kReportDisk = 81,             // cairn.kv.v1.ReportDisk
  kReportDigest = 82,           // cairn.kv.v1.ReportDigest
  kReportCorruptionState = 83,  // cairn.kv.v1.ReportFitness
  kRaiseClusterVersion = 84,    // cairn.kv.v1.RaiseClusterVersion
  kFollowState = 96,            // cairn.kv.v1.FollowState. The first one sets cluster version 3.
  kSourceChanges = 97,          // cairn.kv.v1.SourceChanges
  kSourcePart = 98,             // cairn.kv.v1.SourcePart
  kSourceLeases = 99,           // cairn.kv.v1.SourceLeases
  kSourceAuth = 100,            // cairn.kv.v1.SourceAuth
  // Reserved: 20-31 leases, 35-63 auth, 68-79 sessions, 85-95 cluster version.
};

// A replicated command. `version` is that of the kind's encoding. `body` is the request as the client encoded
// it, so requests are never re-encoded.
struct Command {
  CommandKind kind;
  std::uint8_t version = 1;
  std::string_view body;
};

// Encodes a two-byte header and the body. This is the only copy on the proposal path.
Payload EncodeCommand(CommandKind kind, std::string_view body, WallTime now = kUnknownTime);

// A command that can write a revision ends with its proposer's clock reading. That is a protobuf field of the
// innermost body, which older members skip.
inline constexpr std::size_t kClockReadingBytes = 13;
// 0 if a command of this kind has no reading, or `now` is unknown.
std::size_t ClockReadingSize(CommandKind kind, WallTime now);
void AppendClockReading(std::string& out, CommandKind kind, WallTime now);
// kUnknownTime if there is none. Does not look into envelopes.
WallTime ClockReadingOf(const Command& command);
// REQUIRES: this member encoded `command` with a reading, since a client's value can end like one.
Command WithoutClockReading(Command command);

// Appends only the header, for building envelopes.
void AppendCommandHeader(std::string& out, CommandKind kind);

// Returns InvalidArgument for a truncated header. The applier, not this function, checks kind and version.
absl::StatusOr<Command> DecodeCommand(std::string_view payload);

// A request's session ID and sequence number. A retry repeats them and gets the first attempt's response.
struct SessionSequence {
  SessionId session;
  std::uint64_t sequence = 0;      // Starts at 1; unique per request.
  std::uint64_t acknowledged = 0;  // The client will not retry sequence numbers up to this one.
  bool in_order = false;           // Rejected unless the preceding sequence number was applied.

  friend bool operator==(const SessionSequence&, const SessionSequence&) = default;
};

// The maximum size of the envelope: a header, a flag and three varints.
inline constexpr std::size_t kSessionOverhead = 2 + 1 + 3 * 10;

// Encodes a kInSession envelope: four varints, then the inner command. Copies the request once.
Payload EncodeInSession(const SessionSequence& position, CommandKind kind, std::string_view request,
                        WallTime now = kUnknownTime);

struct SessionCommand {
  SessionSequence position;
  Command command;
};
// Decodes the body of a kInSession envelope. Nullopt if it is malformed or contains another envelope.
std::optional<SessionCommand> DecodeInSession(std::string_view body);

// The sender of a request, as authenticated by the member that received it.
struct Principal {
  std::string user = {};  // Empty: anonymous.
  // The auth revision at which the password was checked; 0 for a client certificate.
  std::uint64_t login_revision = 0;
};

// A command of kind kAsUser: the login revision and the name's length as varints, the name, then `command`.
Payload EncodeAsUser(const Principal& principal, std::string_view command);

struct UserCommand {
  Principal principal;
  Command command;
};
// Decodes the body of a kAsUser envelope. Nullopt if it is malformed or contains another kAsUser.
std::optional<UserCommand> DecodeAsUser(std::string_view body);

}  // namespace cairn::kv
