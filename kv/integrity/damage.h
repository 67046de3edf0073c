#pragma once

#include <absl/status/status.h>

#include <optional>
#include <string>

#include "raft/base/status.h"
#include "raft/core/quorum.h"

// What a member reports for a repair (kv/feature/repair), and needs to know of it.
namespace cairn::kv {

inline constexpr char kRepairPath[] = "/cairn.kv.v1.Repair/Call";

// The corruption that a repair has to remove.
struct Damage {
  std::string cause;
  bool in_store = true;  // Otherwise only log entries are known to be lost.
};

inline constexpr char kDamageAdvice[] =
    "put a new member in this one's place ('cairnctl member replace'), or, if there is no other one, restore "
    "a backup ('cairnctl snapshot restore')";

inline constexpr char kDamagePayload[] = "cairn/damage";

// Marks a DataLoss error of Node::Start() as repairable. Other errors are returned unchanged.
inline absl::Status MarkDamage(absl::Status status, bool in_store) {
  if (absl::IsDataLoss(status)) status.SetPayload(kDamagePayload, absl::Cord(in_store ? "store" : "log"));
  return status;
}

inline std::optional<Damage> DamageOf(const absl::Status& status) {
  const auto part = status.GetPayload(kDamagePayload);
  if (!part) return std::nullopt;
  return Damage{.cause = std::string(MessageOf(status)), .in_store = *part == "store"};
}

// A finding in the Raft log starts with the log directory's path.
inline Damage DamageOfFinding(const std::string& finding, const std::string& log_directory) {
  return {.cause = finding, .in_store = !finding.starts_with(log_directory + ": ")};
}

// Whether the voters other than `self` are enough for a quorum.
inline bool HasQuorumWithout(const raft::MemberConfig& config, raft::NodeId self) {
  return raft::QuorumAgrees(config, [self](raft::NodeId voter) { return voter != self; });
}

}  // namespace cairn::kv
