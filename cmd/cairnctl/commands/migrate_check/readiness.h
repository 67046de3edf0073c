#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "kv/etcd/compare/comparison.h"
#include "kv/telemetry/diagnosis/finding.h"

namespace cairn::ctl {

struct MigrationFinding {
  using Severity = kv::diagnosis::Severity;

  std::string check;
  Severity severity = Severity::kWarning;
  std::string way = "both";  // Or "swap", or "live".
  std::string cause;
  std::string advice;
  bool skipped = false;  // The finding is about a check that could not be made.
};
using MigrationFindings = std::vector<MigrationFinding>;

// Space is for each member.
struct MigrationEstimate {
  std::uint64_t swap_bytes = 0;
  std::uint64_t swap_outage_ms = 0;
  std::uint64_t live_bytes = 0;
  std::uint64_t live_load_ms = 0;
  std::uint64_t live_pause_ms = 0;
};

// The result of `migrate check`.
struct Readiness {
  [[nodiscard]] bool ready() const;     // All findings are notes.
  [[nodiscard]] bool complete() const;  // No check was skipped.
  [[nodiscard]] std::string Text() const;
  [[nodiscard]] std::string Json() const;

  const kv::etcd::compare::Membership& cluster;
  const kv::etcd::compare::Comparison& comparison;
  bool auth_enabled = false;
  MigrationEstimate estimate;
  MigrationFindings findings;
};

// Reads a sample of one member's history.
MigrationEstimate EstimateMigration(const kv::etcd::compare::Membership& cluster,
                                    const kv::etcd::compare::Comparison& comparison);

}  // namespace cairn::ctl
