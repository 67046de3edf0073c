#pragma once

#include <absl/status/statusor.h>

#include <string>
#include <vector>

#include "jepsen/nemesis/nemesis.h"
#include "jepsen/run/options.h"
#include "jepsen/workload/workload.h"

namespace cairn::jepsen {

// The nemeses that a run uses.
struct Selection {
  // A word of --nemesis, and the available kinds that it stands for. The run owes one of them.
  struct Request {
    std::string word;
    std::vector<const NemesisKind*> kinds;
  };

  std::vector<Request> requests;
  std::vector<const NemesisKind*> kinds;
  std::vector<std::string> notes;  // The nemeses that were skipped, with reasons.
};

// The features available to a run.
struct Capabilities {
  bool mounts = true;      // Small disks can be mounted.
  bool free_space = true;  // No workload fills the volumes.
};

// Resolves --nemesis. "all" and prefixes such as "partition" select the available matches, and "none"
// nothing. Returns InvalidArgument for an unknown name, an exact name that is unavailable, or a prefix of
// which nothing is available.
absl::StatusOr<Selection> SelectNemeses(const RunOptions& options, const Capabilities& capabilities);

// Resolves --workload. "mixed" selects every available workload with `in_mixed`, and no name
// selects kProbeWorkload.
absl::StatusOr<std::vector<const WorkloadKind*>> SelectWorkloads(const std::vector<std::string>& names,
                                                                 bool has_auth);

// For a cluster that holds other keys: removes the workloads that would harm it, and returns a note on each.
// InvalidArgument if `names` has one of them.
absl::StatusOr<std::vector<std::string>> DropHarmfulWorkloads(std::vector<const WorkloadKind*>& kinds,
                                                              const std::vector<std::string>& names);

}  // namespace cairn::jepsen
