#pragma once

#include <absl/status/statusor.h>

#include <optional>
#include <string>
#include <variant>

#include "jepsen/history/foreign/jepsen_calls.h"
#include "jepsen/history/history_file.h"
#include "jepsen/history/key_history.h"
#include "jepsen/history/operation.h"

namespace cairn::jepsen {

// An imported history: single-key operations, or the records of another workload.
using JepsenHistory = std::variant<KeyHistory, History>;

// Reads a Jepsen log or EDN file (jepsen_events.h). `model` overrides the inferred model. Registers default
// to kEtcdRegister in a log, and to kCasRegister in EDN.
absl::StatusOr<JepsenHistory> ReadJepsen(const std::string& path, HistoryFormat format,
                                         std::optional<JepsenModel> model);

}  // namespace cairn::jepsen
