#pragma once

#include <absl/status/statusor.h>

#include <optional>
#include <string>
#include <vector>

#include "jepsen/checker/linearizability/linearizable.h"
#include "jepsen/checker/verdict.h"
#include "jepsen/history/foreign/jepsen_shape.h"

namespace cairn::jepsen {

// What all checkers that know its workload say about a history, in any of the forms that are known (form.h);
// of a mixed one, those of each of its workloads. `limits` are for the one that searches. `model`: what a
// history of Jepsen's is about, if its calls do not tell. InvalidArgument: it cannot be read, or nobody knows
// the workload.
absl::StatusOr<std::vector<Verdict>> JudgeFile(const std::string& path, const CheckLimits& limits,
                                               std::optional<JepsenModel> model = std::nullopt);

}  // namespace cairn::jepsen
