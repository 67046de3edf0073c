#pragma once

#include <absl/status/status.h>
#include <absl/strings/cord.h>

#include <optional>
#include <string>

#include "raft/base/status.h"

namespace cairn::kv::recovery {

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

}  // namespace cairn::kv::recovery
