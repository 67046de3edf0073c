#pragma once

#include <absl/status/status.h>
#include <absl/strings/cord.h>

#include <optional>
#include <string>

#include "raft/base/status.h"

namespace cairn::node {

// Why a member needs a repair.
struct Damage {
  std::string cause;
  bool in_store = true;  // Otherwise only log entries are known to be lost.
};

inline constexpr char kDamageAdvice[] =
    "put a new member in this one's place ('cairnctl member replace'), or, if there is no other one, restore "
    "a backup ('cairnctl snapshot restore')";

inline constexpr char kDamagePayload[] = "cairn/damage";

// Marks an error of Node::Start() as one that a repair can remove, if it is a DataLoss.
inline absl::Status MarkDamage(absl::Status status, bool in_store) {
  if (absl::IsDataLoss(status)) status.SetPayload(kDamagePayload, absl::Cord(in_store ? "store" : "log"));
  return status;
}

inline std::optional<Damage> DamageOf(const absl::Status& status) {
  const auto part = status.GetPayload(kDamagePayload);
  if (!part) return std::nullopt;
  return Damage{.cause = std::string(MessageOf(status)), .in_store = *part == "store"};
}

// The scrub's findings in the log begin with its directory.
inline Damage DamageOfFinding(const std::string& finding, const std::string& log_directory) {
  return {.cause = finding, .in_store = !finding.starts_with(log_directory + ": ")};
}

}  // namespace cairn::node
