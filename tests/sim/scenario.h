#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <vector>

#include "tests/sim/fault_schedule.h"
#include "tests/sim/sim_clock.h"

namespace cairn::sim {

// The parameters that fully determine a run.
struct Scenario {
  std::uint64_t seed = 1;
  std::uint64_t members = 3;
  SimClock::Micros duration = 0;
  std::set<std::uint64_t> without = {};  // Indexes of faults to skip.
  std::string trace = {};                // Path of the trace file; empty: none.
  bool self_managed = false;             // `members` is then the number of founders.
  bool slow = false;                     // RunSlowly() instead of the faults. It takes as long as it needs.
};

struct ScenarioResult {
  std::uint64_t hash = 0;  // Trace hash; equal for every run of the scenario.
  SimClock::Micros duration = 0;
  std::uint64_t requests = 0;  // Requests that got a response.
  std::uint64_t faults = 0;
  bool has_quorum = true;  // False if wipes took the quorum of a self-managed run, which ended it.
  std::set<std::string> reached = {};  // The situations that a self-managed run has covered.
};

// All faults of the scenario, including skipped ones.
[[nodiscard]] std::vector<Fault> FaultsOf(const Scenario& scenario);

// Alternates periods of faults under load with healing, after which the cluster must recover within seconds.
// Ends with a disaster (disaster.h) on a second cluster or, if self-managed, with the loss of a majority. A
// violated invariant prints the recent trace and aborts.
ScenarioResult RunScenario(const Scenario& scenario);

// Minimizes a failure: omits more and more of `parts` items while `fails(without)` holds. The result is
// minimal only in that no single item can be dropped, and not even that if `fails` gave up and returned
// false.
std::set<std::uint64_t> Shrink(std::uint64_t parts,
                               const std::function<bool(const std::set<std::uint64_t>& without)>& fails);

}  // namespace cairn::sim
