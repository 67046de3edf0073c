#pragma once

#include <cstdint>
#include <string_view>

#include "kv/apply/request.h"
#include "kv/model/cluster_version.h"
#include "kv/model/command.h"
#include "raft/replica/priority.h"

namespace cairn::kv {

// A row of the table of command kinds. Members of different releases must apply an entry alike, so a released
// kind may change only its priority.
struct CommandRules {
  // Who may send the command while auth is enabled.
  enum class Sender : std::uint8_t {
    kMember,  // Needs no user.
    kAnyUser,
    kPermitted,  // A user with permission for its keys: AllowsCommand().
    kRoot,
  };
  enum class Alarms : std::uint8_t {
    kIgnored,
    kNeedsIntact,  // Rejected under CORRUPT.
    kNeedsSpace,   // Also under NOSPACE, and while most voters' disks are low.
  };
  // The command's handling while a followed etcd is the authority.
  enum class Following : std::uint8_t {
    kApplied,
    kRejected,
    kToEtcd,    // The receiving member sends it to etcd; in the log it is rejected.
    kToBoth,    // Sent to etcd, and applied.
    kOnlyThen,  // Carries etcd's data, and is rejected at any other time.
    kUnfenced,  // The same, and also during the fence, when etcd 3.4 and 3.5 let any user change permissions.
  };

  CommandHandler* apply;
  raft::Priority priority;
  Sender sender;
  ClusterVersion version;  // The lowest that allows it.
  Alarms alarms;
  Following following;
};

// For a kind that this release does not know, `apply` is null. Any thread.
const CommandRules& RulesOf(CommandKind kind);

// The proposal priority of an encoded command, which may be any bytes.
raft::Priority PriorityOfCommand(std::string_view command);

}  // namespace cairn::kv
