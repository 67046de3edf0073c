#pragma once

#include <compare>
#include <cstdint>
#include <optional>

#include "raft/base/payload.h"
#include "raft/base/types.h"

namespace cairn::raft {

// Identifies a log entry. Two logs that contain the same ID are identical up to it (Raft §5.3).
struct EntryId {
  Term term;
  Index index;

  friend bool operator==(const EntryId&, const EntryId&) = default;
};

// True if a log that ends in `a` is at least as up to date as one that ends in `b` (Raft §5.4.1).
constexpr bool AtLeastAsUpToDate(const EntryId& a, const EntryId& b) {
  return a.term != b.term ? a.term > b.term : a.index >= b.index;
}

// Matches a committed entry to its proposer. `origin` is drawn at each process start, so that entries
// proposed before a restart never match.
struct ProposalId {
  std::uint64_t origin = 0;  // 0: no proposer waits, as for the leader's no-op entry.
  std::uint64_t sequence = 0;

  friend auto operator<=>(const ProposalId&, const ProposalId&) = default;
};

enum class EntryKind : std::uint8_t {
  kEmpty = 0,       // The no-op that a new leader appends.
  kCommand = 1,     // Opaque bytes for the state machine.
  kMembership = 2,  // EncodeMembership() of raft/core/member_config.h.
};

struct Entry {
  EntryId id;
  EntryKind kind = EntryKind::kEmpty;
  ClusterTime time;  // Never below that of the entry before.
  ProposalId proposal;
  Payload payload;

  friend bool operator==(const Entry&, const Entry&) = default;
};

// The persistent election state. It must be durable before a message that depends on it is sent.
struct HardState {
  Term term;
  std::optional<NodeId> vote;  // In `term`.

  friend bool operator==(const HardState&, const HardState&) = default;
};

}  // namespace cairn::raft
