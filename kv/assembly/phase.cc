#include "kv/assembly/phase.h"

#include <fmt/format.h>

#include "kv/datadir/locked_directory.h"
#include "kv/membership/membership_monitor.h"
#include "kv/node/supervision/report_exchange.h"
#include "raft/base/assert.h"

namespace cairn::kv::assembly {
namespace {

struct Transition {
  Phase operator()(const Converting& /*phase*/) const {
    if (!status.ok()) return Exiting{status};
    return Inspecting();
  }

  // A process that has had data founds no cluster, whatever has happened to its directories since. A copy may
  // go on only to found a cluster of its own, or to be set aside.
  Phase operator()(const Inspecting& phase) const {
    if (outcome.lost_data && !facts.self_managed) return AwaitingData();
    if (!status.ok() && !facts.forces_new_cluster && phase.cause.status.ok()) return Exiting{status};
    if (facts.self_managed) return Joining{phase.cause};
    CAIRN_ASSERT(phase.cause.status.ok(), "only a self-managed member joins again");
    return Starting();
  }

  Phase operator()(const Joining& /*phase*/) const {
    CAIRN_ASSERT(facts.self_managed, "only a self-managed member waits for a leader");
    CAIRN_ASSERT(!outcome.founds || !outcome.admission, "a member of a cluster would found another");
    if (status.ok() && outcome.founds && facts.restores) return Restoring();
    return StartUnlessFailed();
  }

  Phase operator()(const Restoring& /*phase*/) const {
    CAIRN_ASSERT(facts.restores && !outcome.admission, "only a founder with --restore-from restores");
    return StartUnlessFailed();
  }

  // A forced start gives up the other members, so none of them could repair this one.
  Phase operator()(const Starting& /*phase*/) const {
    if (status.ok()) return Serving();
    const std::optional<Damage> damage = DamageOf(status);
    if (!damage) return RejoinOrExit({.status = status});
    if (facts.self_repair && !facts.forces_new_cluster)
      return Repairing{*damage, repair::IfRepairFails::kRetry};
    return Exiting{absl::DataLossError(fmt::format("{}; {}", damage->cause, kDamageAdvice))};
  }

  Phase operator()(const Serving& /*phase*/) const {
    CAIRN_ASSERT(!facts.forces_new_cluster && !facts.awaits_first_run, "these end with a start");
    const std::optional<Damage> damage = status.ok() ? outcome.repairable : DamageOf(status);
    if (!damage) return RejoinOrExit({.status = status, .was_running = true});
    if (!facts.self_repair) return Exiting{status};
    // Quarantine turns off compactions, which may avoid the failure. A second one shows that it does not.
    const bool failed_again = !status.ok() && facts.failed_since_repair;
    return Repairing{*damage,
                     failed_again ? repair::IfRepairFails::kRetry : repair::IfRepairFails::kQuarantine};
  }

  Phase operator()(const Repairing& /*phase*/) const {
    CAIRN_ASSERT(facts.self_repair, "a repair replaces data, so it needs --self-repair");
    if (status.ok()) return Inspecting();
    return RejoinOrExit({.status = status});
  }

  Phase operator()(const auto& /*last*/) const { CAIRN_ASSERT(false, "no phase follows this one"); }

  [[nodiscard]] Phase StartUnlessFailed() const {
    if (IsStorageReplaced(status)) return Converting{status};
    if (!status.ok()) return Exiting{status};
    return Starting{outcome.admission};
  }

  // If even a new directory does not start, further IDs would not help.
  [[nodiscard]] Phase RejoinOrExit(const RejoinCause& cause) const {
    if (!CanRejoinAfter(cause.status, facts) || facts.forces_new_cluster || facts.awaits_first_run)
      return Exiting{cause.status};
    return Inspecting{cause};
  }

  const Outcome& outcome;
  const Facts& facts;
  const absl::Status& status = outcome.status;
};

using node::Absence;
using enum Absence::Passes;

constexpr Absence kStarts = {"starting", kLivez, "it is starting"};

struct AbsenceTable {
  using Row = std::optional<Absence>;

  // kubeadm's startup probe uses the readiness path, and kills the container after four minutes of failures.
  Row operator()(const Converting& /*phase*/) const {
    return Absence{"converting etcd's data directory", kKubelet, "it is converting etcd's files"};
  }
  Row operator()(const Inspecting& /*phase*/) const { return kStarts; }
  Row operator()(const Joining& /*phase*/) const {
    return Absence{"waiting to join the cluster", kLivez, node::kWaitsToJoin};
  }
  Row operator()(const Restoring& /*phase*/) const {
    return Absence{"restoring the cluster's data", kLivez, "it is restoring the cluster's data"};
  }
  Row operator()(const Starting& /*phase*/) const { return kStarts; }
  Row operator()(const Serving& /*phase*/) const { return std::nullopt; }
  Row operator()(const Repairing& /*phase*/) const {
    return Absence{"self-repair in progress", kLivez, "it is repairing itself"};
  }
  // A failed liveness probe would cause the restart. /metrics fails, so that monitoring reports the member as
  // down. To its peers it may have data, so self-managed ones found no cluster without it.
  Row operator()(const AwaitingData& /*phase*/) const {
    return Absence{kWaitsForData, kLiveness, kWaitsForData};
  }
  Row operator()(const Exiting& /*phase*/) const { return std::nullopt; }
};

}  // namespace

Phase NextPhase(const Phase& phase, const Outcome& outcome, const Facts& facts) {
  return std::visit(Transition{.outcome = outcome, .facts = facts}, phase);
}

bool CanRejoinAfter(const absl::Status& status, const Facts& facts) {
  return facts.self_managed && (IsRemovalError(status) || IsIdentityLost(status) ||
                                (absl::IsDataLoss(status) && facts.self_repair));
}

std::optional<node::Absence> AbsenceIn(const Phase& phase) { return std::visit(AbsenceTable(), phase); }

}  // namespace cairn::kv::assembly
