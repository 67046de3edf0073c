#pragma once

#include <cstdint>
#include <vector>

#include "raft/core/entry.h"
#include "raft/core/message.h"

// The arguments and results of the inputs of Core.
namespace cairn::raft {

// The persistent state that a member starts from.
struct RestoredState {
  HardState hard_state;
  // The state before `entries`: the state machine's snapshot point, or the cluster's initial state. A joining
  // member also starts from the cluster's initial configuration, so that a snapshot taken while it catches up
  // has the right one.
  SnapshotMeta base;
  std::vector<Entry> entries;  // From base.last.index + 1 on, without a gap; all durable.
  Index applied;               // >= base.last.index; known committed, and already in the state machine.
};

struct Proposal {
  ProposalId id;
  Payload payload;
};

enum class ProposeRejection : std::uint8_t { kNone, kNotLeader, kTransferring, kOverloaded };

struct ProposeResult {
  std::size_t accepted = 0;  // This prefix of the batch was appended; the rest had no effect.
  ProposeRejection rejection = ProposeRejection::kNone;
};

}  // namespace cairn::raft
