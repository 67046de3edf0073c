#pragma once

#include <absl/status/statusor.h>

#include <string>
#include <string_view>
#include <vector>

#include "raft/base/types.h"

namespace cairn::raft {

// A cluster configuration. Each list is sorted and has no duplicates.
//
// A quorum is a majority of `voters`, and in a joint configuration also one of `outgoing` (C_new and C_old in
// Raft §6). No member is both voter and learner; `learners_next` are outgoing voters that become learners
// when the joint configuration ends.
struct MemberConfig {
  std::vector<NodeId> voters;
  std::vector<NodeId> outgoing;
  std::vector<NodeId> learners;
  std::vector<NodeId> learners_next;

  [[nodiscard]] bool joint() const { return !outgoing.empty(); }
  [[nodiscard]] bool IsVoter(NodeId id) const;          // In either half.
  [[nodiscard]] bool IsIncomingVoter(NodeId id) const;  // In `voters`: will still vote after a joint one.
  [[nodiscard]] bool IsLearner(NodeId id) const;        // In `learners`.
  [[nodiscard]] bool Contains(NodeId id) const;
  [[nodiscard]] bool IsValid() const;             // Checks the rules above. All lists may be empty.
  [[nodiscard]] std::vector<NodeId> All() const;  // Voters of both halves and learners, sorted.

  friend bool operator==(const MemberConfig&, const MemberConfig&) = default;
};

struct MembershipStep {
  enum class Kind : std::uint8_t { kAddVoter, kAddLearner, kRemove };
  Kind kind;
  NodeId id;

  friend bool operator==(const MembershipStep&, const MembershipStep&) = default;
};

// Several steps at once go through a joint configuration, which the leader leaves by itself (thesis 4.3).
struct MembershipChange {
  std::vector<MembershipStep> steps;
  std::string context;  // Opaque to raft/core; travels with the entry (addresses, names).
};

// The content of a kMembership entry: the resulting configuration, and the change's context.
struct Membership {
  MemberConfig config;
  std::string context;

  friend bool operator==(const Membership&, const Membership&) = default;
};

// The payload codec of kMembership entries. Decoding is safe for any bytes; InvalidArgument if malformed.
std::string EncodeMembership(const Membership& membership);
absl::StatusOr<Membership> DecodeMembership(std::string_view bytes);

// The configuration after `change`; joint if several steps affect voters. InvalidArgument: it removes the
// last voter or an unknown member, or adds an existing one. FailedPrecondition: `config` is already joint.
absl::StatusOr<MemberConfig> ApplyChange(const MemberConfig& config, const MembershipChange& change);

// The configuration after leaving a joint one. REQUIRES: config.joint().
MemberConfig LeaveJoint(const MemberConfig& config);

// The configurations in the log, and the one that precedes them. The latest is in effect, committed or not
// (thesis 4.1). Truncating its entry restores the previous one.
class ConfigHistory {
 public:
  ConfigHistory(Index base, MemberConfig config) : configs_{{base, std::move(config)}} {}

  // The entry at `index` carries `config`. REQUIRES: index > last_changed().
  void Add(Index index, MemberConfig config);

  // Drops the changes at and after `from`. Returns whether there were any. REQUIRES: from > the base.
  bool Truncate(Index from);

  // Makes the configuration in effect at `index` the base.
  void CompactTo(Index index);

  void Restart(Index base, MemberConfig config);

  [[nodiscard]] const MemberConfig& current() const { return configs_.back().config; }
  [[nodiscard]] Index last_changed() const { return configs_.back().index; }  // The index of current().
  [[nodiscard]] const MemberConfig& At(Index index) const;                    // REQUIRES: index >= the base.

 private:
  struct Change {
    Index index;
    MemberConfig config;
  };
  // Invariant: not empty, indexes ascend. The first is the base, in effect before the log's first entry.
  std::vector<Change> configs_;
};

}  // namespace cairn::raft
