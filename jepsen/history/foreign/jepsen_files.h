#pragma once

#include <absl/status/statusor.h>

#include <optional>
#include <string>

#include "jepsen/history/foreign/jepsen_calls.h"
#include "jepsen/history/history_file.h"
#include "jepsen/history/key_history.h"

namespace cairn::jepsen {

// Reads a Jepsen log or EDN file (jepsen_events.h). `model` overrides the inferred model. Registers default
// to kEtcdRegister in a log, and to kCasRegister in EDN.
absl::StatusOr<KeyHistory> ReadJepsen(const std::string& path, HistoryFormat format,
                                      std::optional<JepsenModel> model);

}  // namespace cairn::jepsen
