// Trials are long benchmarks that run once, after the rounds. Each starts its own servers and adds to the
// comparison, unless the options disable it. Main thread only.
#pragma once

#include <absl/status/status.h>

#include <string>

#include "cmd/cairn-bench/compare/comparison.h"

namespace cairn::bench {

struct TrialContext {
  const CompareOptions& options;
  std::string directory;  // An empty directory for the servers' data.
  BenchComparison& comparison;
};

// Runs a load on three new members with mutual TLS.
absl::StatusOr<Measurement> MeasureOverTls(BenchTarget target, ComparedLoad kind, LoadOptions load,
                                           const TrialContext& context);
// Records that for cairn and etcd, in turns.
absl::Status CompareOverTls(ComparedLoad kind, const LoadOptions& load, int rounds,
                            const TrialContext& context);

// Measures the CPU of 200 puts a second on such clusters.
absl::Status RunLowRateTrial(const TrialContext& context);
// Renews node Leases at their real rate through two compactions, for cairn and etcd.
absl::Status RunSustainedLeaseTrial(const TrialContext& context);
// Measures each tenth of a long run of puts with compactions, for cairn and etcd.
absl::Status RunSustainedPutTrial(const TrialContext& context);
// Measures the memory and disk of one large member under updates and compactions.
absl::Status RunLargeStoreTrial(const TrialContext& context);
// Runs `etcdctl check perf` against cairn and etcd.
absl::Status RunGoClientTrial(const TrialContext& context);
// Alternates puts with and without sessions.
absl::Status RunSessionTrial(const TrialContext& context);
// Runs the Kubernetes mix on three members of cairn and of etcd, with mutual TLS.
absl::Status RunKubernetesTrial(const TrialContext& context);
// Finds the highest rate of node Lease renewals that such clusters hold.
absl::Status RunNodeLeaseTrial(const TrialContext& context);
// Alternates puts with mutual TLS and authentication, and without.
absl::Status RunSecureTrial(const TrialContext& context);
// Measures a quiet client's puts while another client floods the cluster, for cairn and etcd.
absl::Status RunNeighborTrial(const TrialContext& context);
// Measures the time from the first deadline of many leases until the last of their keys is deleted.
absl::Status RunLeaseExpiryTrial(const TrialContext& context);

// Measures memory, restart time and the first page of a list of one member of cairn and of etcd, holding
// `many_keys`.
absl::Status RunRestartTrial(const TrialContext& context);
// Compares puts into a store of `most_keys` with puts into a small one.
absl::Status RunGrowthTrial(const TrialContext& context);
// Measures failover time by repeatedly killing and freezing the leader, for cairn and etcd.
absl::Status RunFailoverTrial(const TrialContext& context);
// Compares puts with and without a concurrent compaction, backup and learner catch-up.
absl::Status RunMaintenanceTrial(const TrialContext& context);

}  // namespace cairn::bench
