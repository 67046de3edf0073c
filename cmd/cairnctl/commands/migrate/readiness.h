// The report of `migrate check`, and the checks. Each check adds findings to `report`, and changes nothing
// else.

#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "cmd/cairnctl/cli/global_options.h"
#include "kv/config/settings.h"
#include "kv/feature/diagnosis/checks/finding.h"
#include "kv/feature/etcd/compare/comparison.h"
#include "kv/tls/policy.h"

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
  [[nodiscard]] bool ready() const;     // It is complete, and all findings are notes.
  [[nodiscard]] bool complete() const;  // No check was skipped.
  [[nodiscard]] std::string Text() const;
  [[nodiscard]] std::string Json() const;

  const kv::etcd::compare::EtcdMemberList& cluster;
  const kv::etcd::compare::Comparison& comparison;
  bool auth_enabled = false;
  MigrationEstimate estimate;
  MigrationFindings findings;
};

// Reads a sample of one member's history.
MigrationEstimate EstimateMigration(const kv::etcd::compare::EtcdMemberList& cluster,
                                    const kv::etcd::compare::Comparison& comparison);

// The settings that other checks depend on. They keep their defaults if they could not be read.
struct CheckedSettings {
  kv::AuthOptions auth = {};
  std::optional<kv::tls::Policy> peer_tls = std::nullopt;  // With the paths of this host.
};

// Differences, unreachable members, proxies, versions and alarms.
void CheckEtcdCluster(const etcdserverpb::AlarmResponse& alarms, Readiness& report);
void CheckEtcdV2Keys(const GlobalOptions& options, Readiness& report);
// What cairnd would say to etcd's command line, with this process's environment, on etcd's data directory.
CheckedSettings CheckEtcdSettings(std::span<const std::string> arguments, Readiness& report);
// Proxies at the members' peer URLs that cannot carry HTTP/2.
void CheckEtcdPeerPaths(const GlobalOptions& options, const std::optional<kv::tls::Policy>& peer_tls,
                        Readiness& report);
// Clients that need the --anonymous flags.
void CheckEtcdClients(const kv::AuthOptions& auth, Readiness& report);

}  // namespace cairn::ctl
