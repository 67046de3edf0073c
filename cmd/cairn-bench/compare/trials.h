// What takes minutes, and is measured once, after the rounds. Each trial starts servers of its own, adds to
// the comparison, and does nothing where the options leave it out. Main thread only.
#pragma once

#include <absl/status/status.h>

#include <string>

#include "cmd/cairn-bench/compare/comparison.h"

namespace cairn::bench {

struct TrialGround {
  const CompareOptions& options;
  std::string directory;  // Empty; for the servers' data.
  Comparison& comparison;
};

// Puts in sessions and without, in turns.
absl::Status TrySessions(const TrialGround& ground);
// The Kubernetes mix on three nodes of cairn and of etcd, with mutual TLS.
absl::Status TryKubernetes(const TrialGround& ground);

// One node of cairn and of etcd with many keys: their memory, and a restart.
absl::Status TryRestart(const TrialGround& ground);
// Puts into a store with the most keys, beside puts into a small one.
absl::Status TryGrowth(const TrialGround& ground);
// The leader is killed, and frozen, again and again.
absl::Status TryFailover(const TrialGround& ground);
// Puts while history is compacted, a backup is taken and a learner catches up, beside puts without all that.
absl::Status TryChores(const TrialGround& ground);

}  // namespace cairn::bench
