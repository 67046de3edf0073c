#pragma once

#include <absl/status/statusor.h>

#include <optional>
#include <string>
#include <vector>

#include "jepsen/checker/analysis.h"
#include "jepsen/checker/linearizability/linearizable.h"
#include "jepsen/history/foreign/jepsen_calls.h"

namespace cairn::jepsen {

// Reads a history in any supported format (history_file.h) and runs the checkers of its workloads. `limits`
// bound the linearizability search. `model` overrides the model inferred for a Jepsen history. Returns
// InvalidArgument for a malformed file or an unknown workload.
absl::StatusOr<std::vector<HistoryVerdict>> CheckFile(const std::string& path, const CheckLimits& limits,
                                                      std::optional<JepsenModel> model = std::nullopt);

}  // namespace cairn::jepsen
