#pragma once

#include <absl/status/status.h>

#include <map>
#include <string>
#include <vector>

#include "kv/model/member.h"
#include "kv/supervisor/timing.h"

namespace cairn::kv::supervisor {

// Limits how often one host gets a new member ID, since the cluster remembers each ID for ever. A host is
// recognized by its name and by its peer URL. Not thread-safe.
class JoinBackoff {
 public:
  // Attempts in a row that may fail before the delay begins. It then doubles, from 2 s to kMaxJoinDelay.
  static constexpr int kFreeAttempts = 3;
  // Even a host whose members all come to vote gets only this many IDs at once, and then one per
  // kMaxJoinDelay.
  static constexpr int kBurst = 50;

  // Counts an attempt, once for each incarnation, or says how long the host must wait.
  absl::Status Admit(const MemberInfo& applicant, Time now);
  void OnJoined(const MemberInfo& member);  // The host has become what it applied for.

  // The names of the hosts that have recently had to wait.
  [[nodiscard]] std::vector<std::string> Delayed(Time now) const;

 private:
  struct Host {
    std::string name;
    raft::Incarnation incarnation;  // Of the last attempt.
    int attempts = 0;               // Since one has joined.
    Time last;
    Time paid_until;  // Each attempt adds kMaxJoinDelay.
    bool was_delayed = false;

    [[nodiscard]] Time NextAttempt() const;
  };

  std::map<std::string, Host> hosts_;
};

}  // namespace cairn::kv::supervisor
