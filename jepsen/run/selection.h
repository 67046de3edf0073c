#pragma once

#include <absl/status/statusor.h>

#include <string>
#include <vector>

#include "jepsen/nemesis/nemesis.h"
#include "jepsen/run/options.h"
#include "jepsen/workload/workload.h"

namespace cairn::jepsen {

struct Selection {
  std::vector<const NemesisKind*> kinds;
  std::vector<std::string> notes;  // What was left out because it is not possible here, and why.
};

// What this machine lets us do, and this run.
struct Abilities {
  bool mounts = true;       // Small disks.
  bool has_proxies = true;  // Between the nodes.
};

// Which faults a run has: "none"; one by its name, which has to be possible here; or of "all", or of all
// whose names begin in the same way ("partition"), those that are. InvalidArgument says what is not possible,
// or not known.
absl::StatusOr<Selection> SelectNemeses(const RunOptions& options, const Abilities& abilities);

// "mixed" is all of them.
absl::StatusOr<std::vector<const WorkloadKind*>> SelectWorkloads(const std::vector<std::string>& names,
                                                                 bool has_auth);

}  // namespace cairn::jepsen
